#!/bin/bash
# The entry point of the image. Without arguments or with options only, it starts the broker. It runs a program of the image as
# given, as test containers need it, and passes other words to ottla.
set -eu
case ${1-} in
  '') exec /etc/kafka/docker/run ;;
  -*) exec /etc/kafka/docker/run "$@" ;;
  # As in Redpanda's image, an argument may contain several words. Its compose files have one such argument for each option.
  redpanda*)
    set -f
    # shellcheck disable=SC2048,SC2086
    exec rpk $*
    ;;
esac
# Strimzi's test container, which sets LOG_DIR, copies in a script that only group 0 may execute.
# That script, and the commands that Strimzi runs later, call Kafka's tools as bin/NAME.sh.
starter=/testcontainers_start.sh
if [[ ${LOG_DIR-} == /tmp && $* == "sh -c while [ ! -x $starter ]; do sleep 0.1; done; $starter" ]]; then
  [ -e bin ] || ln -s /opt/kafka/bin bin
  cd /opt/kafka
  until [ -s $starter ]; do sleep 0.1; done
  exec bash $starter
fi
if command -v "$1" >/dev/null; then exec "$@"; fi
exec ottla "$@"
