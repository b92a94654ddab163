#!/bin/sh
# Runs in the folder of the secret, which helm cannot see. The broker would take all of these for
# passwords, and an empty one for the nodes would let anybody in.
refuse() {
  echo "the secret of sasl.secretName: $1" >&2
  exit 1
}
filled='[^[:space:]]'
grep -qs "$filled" node-password || refuse 'node-password is missing or empty'
if grep -q '[\,"]' node-password; then
  refuse 'node-password has a comma, a double quote or a backslash'
fi
[ -f users ] || refuse 'users is missing'
if grep "$filled" users | sed '$d' | grep -qv ',[[:space:]]*$'; then
  refuse 'users has several lines without commas between them'
fi
if grep -Eq '(^|,)[^:,]*:[[:space:]]*(,|$)' users; then
  refuse 'users has an empty password'
fi
