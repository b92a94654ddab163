FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
# Besides dist/, creates links named like the programs in Kafka's bin folder, with and without .sh,
# where other images have them.
RUN npm run build \
 && mkdir -p /links/usr/bin /links/opt/kafka/bin \
 && tools=$(node scripts/kafka-commands.ts) \
 && for tool in $tools; do \
      for link in usr/bin/$tool usr/bin/$tool.sh opt/kafka/bin/$tool.sh; do \
        ln -s /opt/ottla/dist/main.js /links/$link; \
      done; \
    done
# For the target `sql`: DuckDB for this C library, and the one package that it needs.
RUN mkdir /duckdb \
 && cp -a node_modules/@duckdb node_modules/detect-libc /duckdb/ \
 && rm -rf /duckdb/@duckdb/*-musl
# Leaves the optional native packages. All others are in the bundles.
RUN npm prune --omit=dev --omit=peer --ignore-scripts --no-audit --no-fund && rm -rf node_modules/.cache

FROM node:26-bookworm-slim AS broker
LABEL org.opencontainers.image.title="Ottla" \
      org.opencontainers.image.description="A Kafka-wire-compatible event-streaming broker" \
      org.opencontainers.image.licenses="Apache-2.0"
# Health checks and scripts often wait with `nc -z`.
RUN apt-get update \
 && apt-get install -y --no-install-recommends netcat-openbsd \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/*
WORKDIR /opt/ottla
COPY package.json README.md CHANGELOG.md LICENSE ./
COPY docs ./docs
COPY scripts/entries ./scripts/entries
COPY --from=build /build/node_modules ./node_modules
COPY --from=build --chown=node:root /build/dist ./dist
COPY --from=build /links/ /
COPY deploy/docker/bin/ /usr/bin/
COPY deploy/docker/kafka/ /etc/kafka/docker/
# Paths of other images, for volumes, mounted files and Testcontainers. See deploy/docker/README.md.
RUN ln -s /opt/ottla/dist/main.js /usr/bin/ottla \
 && ln -s /usr/bin/entrypoint.sh / \
 && ln -s cub /usr/bin/ub \
 && ln -s zookeeper-server-start /usr/bin/zookeeper-server-start.sh \
 && mkdir -p /var/lib/kafka/data /var/lib/zookeeper /etc/kafka/secrets /etc/confluent /etc/redpanda \
      /opt/kafka/config /mnt/shared/config \
      /bitnami /opt/bitnami/scripts/kafka /opt/bitnami/kafka \
 && mv /etc/kafka/docker/kafka.properties /etc/kafka/ \
 && ln -s bash-config /etc/kafka/docker/configureDefaults \
 && cp -a /etc/kafka/docker /etc/confluent/ \
 && ln -s /var/lib/kafka /bitnami/kafka \
 && ln -s /opt/kafka/bin /opt/bitnami/kafka/ \
 && ln -s /usr/bin/entrypoint.sh /opt/bitnami/scripts/kafka/ \
 && ln -s /usr/bin/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh \
 && ln -s /var/lib/kafka /var/lib/redpanda \
 && ln -s /var/lib/kafka /kafka \
 && ln -s /var/lib/kafka/data /tmp/kraft-combined-logs \
 && writable="/opt/kafka /var/lib/kafka /var/lib/zookeeper /etc/kafka /etc/confluent /etc/redpanda /mnt/shared" \
 && chown -R node:root $writable \
 && chmod -R g=u $writable
USER node
WORKDIR /var/lib/kafka
# Creates the cache of compiled code, which halves the start-up time.
RUN ottla run -- kafka-topics --list
EXPOSE 9092
# This file exists while the broker loads an init file, and fails the health check.
ENV OTTLA_LOADING_FILE=/dev/shm/ottla.loading
HEALTHCHECK --interval=2s --timeout=3s --start-period=20s --retries=15 CMD ["healthcheck"]
ENTRYPOINT ["/entrypoint.sh"]

# `docker build --target sql` adds DuckDB.
FROM broker AS sql
COPY --from=build /duckdb/ /opt/ottla/node_modules/

# The last stage is the default.
FROM broker
