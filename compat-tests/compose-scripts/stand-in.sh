# shellcheck shell=bash
# Stands in for Kafka's tools and rpk under the real bash. Each topic is a file in $TOPICS_AT, with
# its number of partitions in the first line, and a setting in each further line.
# Like Java, it survives a reader that ends early, such as grep -q.
trap '' PIPE
tool=${0##*/} action='' names=() partitions=-1 settings=() lenient=''
if [ "$tool" = rpk ]; then
  case " $* " in *' topic '*) ;; *) echo 'Healthy: true'; exit 0 ;; esac
fi
while [ $# -gt 0 ]; do
  case $1 in --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;; esac
  case $1 in
    --create | --list | --describe | --alter | --delete) action=${1#--} ;;
    topic) action=$2; shift ;;
    --topic | --entity-name) names+=("$2"); shift ;;
    --partitions | -p) partitions=$2; shift ;;
    --config | --topic-config | -c | --set) settings+=("$2"); shift ;;
    --add-config) IFS=, read -ra more <<<"$2"; settings+=("${more[@]}"); shift ;;
    --entity-type) [ "$2" = topics ] || exit 0; shift ;;
    --if-not-exists | --if-exists) lenient=yes ;;
    --exclude-internal) ;;
    -*) shift ;;
    *) [ "$tool" = rpk ] && names+=("$1") ;;
  esac
  shift
done
if [ "$action" = list ]; then
  [ "$tool" = rpk ] && echo 'NAME  PARTITIONS  REPLICAS'
  for file in "$TOPICS_AT"/*; do
    [ -f "$file" ] || continue
    read -r count <"$file"
    if [ "$tool" = rpk ]; then echo "${file##*/}  ${count#-}  1"; else echo "${file##*/}"; fi
  done
  exit 0
fi
[ "$action" = describe ] && [ ${#names[@]} = 0 ] && exit 0
[[ ${#names[@]} -gt 0 && $partitions =~ ^(-1|[1-9][0-9]*)$ ]] || exit 1
status=0
for name in "${names[@]}"; do
  [[ $name =~ ^[A-Za-z0-9._-]+$ ]] || exit 1
  file=$TOPICS_AT/$name
  if [ "$action" = create ] && [ ! -f "$file" ]; then
    printf '%s\n' "$partitions" "${settings[@]}" >"$file"
    echo "Created topic $name."
  elif [ "$action" = create ] || [ ! -f "$file" ]; then
    [ -n "$lenient" ] || status=1
  elif [ "$action" = delete ]; then
    rm "$file"
  elif [ "$action" = describe ]; then
    read -r count <"$file"
    printf 'Topic: %s\tTopicId: A\tPartitionCount: %s\tReplicationFactor: 1\n' "$name" "${count#-}"
  else
    mapfile -t lines <"$file"
    [ "$partitions" = -1 ] || lines[0]=$partitions
    printf '%s\n' "${lines[@]}" "${settings[@]}" >"$file"
  fi
done
exit $status
