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
if command -v "$1" >/dev/null; then exec "$@"; fi
exec ottla "$@"
