# Compiles klamm's programs into /programs, for the other images to copy. The context is the source tree.
ARG BASE_IMAGE=debian:12-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /source
COPY scripts/deps.sh scripts/
RUN scripts/deps.sh build
COPY . .
ARG VERSION
RUN make -s -j"$(nproc)" MODE=rel CFLAGS=-g0 programs && cd build/rel && \
    install -s -D -t /programs klamm klammd klamm-agent klamm-broker klamm-replicator

FROM scratch
COPY --from=build /programs /programs
