# Ottla's images. The default one has the binary, its shared libraries and Kafka's tools, and no shell.
#
#   docker build -f docker/Dockerfile -t ottla/ottla .                      compiles in a container, with BuildKit
#   docker/pack.sh target/dist/ottla DIR                                   packs a locally built binary,
#   docker build -f docker/Dockerfile --target local -t ottla/ottla DIR     which needs no base image
#
# The shell image adds bash and common utilities, for Compose, Testcontainers and debugging:
#
#   docker build -f docker/Dockerfile --target shell -t ottla/ottla:8.0.0 .
#   docker/pack-shell.sh DIR                                                after docker/pack.sh
#   docker build -f docker/Dockerfile --target local-shell -t ottla/ottla:8.0.0 DIR
#
# Both follow the conventions of apache/kafka: /etc/kafka/docker/run, KAFKA_… variables, CLUSTER_ID,
# /mnt/shared/config/server.properties, data in /var/lib/kafka/data, user 1000. The writable
# directories belong to group 0, so that any user ID in that group works too, as OpenShift requires.

FROM scratch AS base
USER 1000:1000
EXPOSE 8081 8082 9092 9644 9645
VOLUME ["/etc/kafka/secrets", "/var/lib/kafka/data", "/mnt/shared/config"]
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["/usr/local/bin/ottla", "health"]
# Runs any command unchanged, and answers --version and --help.
ENTRYPOINT ["/usr/libexec/entrypoint/ottla"]
CMD ["/etc/kafka/docker/run"]

FROM base AS local
COPY . /
COPY --chown=1000:0 etc/kafka /etc/kafka
COPY --chown=1000:0 var/lib/kafka /var/lib/kafka
COPY --chown=1000:0 bitnami /bitnami
COPY --chown=1000:0 tmp /tmp

FROM local AS local-shell
COPY --chown=1000:0 etc/confluent /etc/confluent
COPY --chown=1000:0 opt /opt
WORKDIR /opt/kafka

FROM rust:1.100-bookworm AS build
WORKDIR /source
# Only what the compiler reads, so that no other change repeats the compile. Cargo needs a manifest and a target for each workspace member.
COPY Cargo.toml Cargo.lock ./
COPY .cargo .cargo
COPY benches/Cargo.toml benches/
COPY tests/Cargo.toml tests/
RUN mkdir benches/src tests/src && touch benches/src/lib.rs tests/src/lib.rs
COPY docker/build-jobs.sh docker/
COPY crates crates
# The commit for `ottla version`, because the build context has no .git: --build-arg OTTLA_COMMIT=$(git rev-parse --short=12 HEAD)
ARG OTTLA_COMMIT
# The Compose files choose `release`, which compiles faster.
ARG PROFILE=dist
RUN cargo build --jobs "$(docker/build-jobs.sh)" --profile "$PROFILE" --locked --bin ottla && mv "target/$PROFILE/ottla" /ottla && rm -r target
COPY LICENSE NOTICE ./
COPY docker docker
RUN docker/pack.sh /ottla /image && cp -a /image /shell && docker/pack-shell.sh /shell

FROM base AS shell
COPY --from=build /shell /
COPY --from=build --chown=1000:0 /shell/etc/kafka /etc/kafka
COPY --from=build --chown=1000:0 /shell/etc/confluent /etc/confluent
COPY --from=build --chown=1000:0 /shell/var/lib/kafka /var/lib/kafka
COPY --from=build --chown=1000:0 /shell/bitnami /bitnami
COPY --from=build --chown=1000:0 /shell/opt /opt
COPY --from=build --chown=1000:0 /shell/tmp /tmp
WORKDIR /opt/kafka

FROM base
COPY --from=build /image /
COPY --from=build --chown=1000:0 /image/etc/kafka /etc/kafka
COPY --from=build --chown=1000:0 /image/var/lib/kafka /var/lib/kafka
COPY --from=build --chown=1000:0 /image/bitnami /bitnami
COPY --from=build --chown=1000:0 /image/tmp /tmp
