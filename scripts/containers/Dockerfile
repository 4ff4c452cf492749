# From the root of a checkout: docker build --file scripts/containers/Dockerfile --tag quoin .
# `scripts/package --image` replaces this stage with binaries that were built on the host.
FROM docker.io/library/swift:6.3-bookworm AS build
COPY . /src
RUN QUOIN_EXACT_DEPENDENCIES=1 /src/scripts/package --image-root /image

# The image's binaries are stripped. To save their symbols, add: --target symbols --output DIR
FROM scratch AS symbols
COPY --from=build /image/symbols/ /

FROM scratch
LABEL org.opencontainers.image.title="Quoin" org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /image/root/ /
# A new Docker volume takes the owner of the directory that it is mounted on.
COPY --from=build --chown=10001:10001 /image/volume/ /var/lib/quoin/
COPY --from=build --chown=10001:10001 /image/volume/ /var/backups/quoin/
COPY --from=build --chown=10001:10001 /image/volume/ /etc/quoin-secret/
ENV PATH=/usr/bin
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001
EXPOSE 7379 7380
# No ENTRYPOINT, so that `docker run quoin kvctl ...` works.
CMD ["kvnode", "--config", "/etc/quoin/node.yaml"]
