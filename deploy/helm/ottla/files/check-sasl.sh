#!/bin/sh
# Runs in the folder of the secret, which helm cannot see. The broker would take all of these for
# passwords, and an empty one for the nodes would let anybody in. The arguments name the entries
# with the nodes' passwords.
refuse() {
  echo "the secret of sasl.secretName: $1" >&2
  exit 1
}
filled='[^[:space:]]'
for entry; do
  grep -qs "$filled" "$entry" || refuse "$entry is missing or empty"
  if grep -q '[\,"]' "$entry"; then
    refuse "$entry has a comma, a double quote or a backslash"
  fi
done
[ -f users ] || refuse 'users is missing'
if grep "$filled" users | sed '$d' | grep -qv ',[[:space:]]*$'; then
  refuse 'users has several lines without commas between them'
fi
if grep -Eq '(^|,)[^:,]*:[[:space:]]*(,|$)' users; then
  refuse 'users has an empty password'
fi
