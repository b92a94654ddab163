#!/bin/bash
# Starts a broker in memory that keeps running after this step, and passes its address to later steps.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
[ -f dist/main.js ] || npm ci
ready=$RUNNER_TEMP/ottla.ready
log=$RUNNER_TEMP/ottla.log
rm -f "$ready"
# "run", unlike "serve", leaves aside the KAFKA_… variables that the job has for its application.
# OPTIONS contains several options, which must be split.
# shellcheck disable=SC2086
nohup node dist/main.js run --memory --log-level info --port "$PORT" --ready-file "$ready" $OPTIONS \
  -- tail -f /dev/null >"$log" 2>&1 &
broker=$!
echo "$broker" >"$RUNNER_TEMP/ottla.pid"
until [ -s "$ready" ]; do
  if ! kill -0 "$broker" 2>/dev/null; then
    cat "$log"
    exit 1
  fi
  sleep 0.05
done
brokers=$(head -n 1 "$ready")
grep '^ottla: ' "$log" || true
for name in KAFKA_BROKERS BOOTSTRAP_SERVERS KAFKA_BOOTSTRAP_SERVERS ${OTTLA_BROKERS+OTTLA_BROKERS}; do
  echo "$name=$brokers" >>"$GITHUB_ENV"
done
echo "brokers=$brokers" >>"$GITHUB_OUTPUT"
echo "Ottla serves clients at $brokers; its log is $log"
