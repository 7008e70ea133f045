# In a clone of the repository: docker build -f deploy/Dockerfile -t quorate:0.13.0 .
# Another base image needs node, npm, sh, env and install.
ARG BASE=node:26-slim

# The result is only JavaScript, so this stage needs no emulation.
FROM --platform=$BUILDPLATFORM $BASE AS build
WORKDIR /source
COPY . .
# For --version: --build-arg SOURCE_COMMIT=$(git rev-parse HEAD)
ARG SOURCE_COMMIT
# The script `prepare` would also compile type declarations, which an image does not need.
RUN npm run setup && npm pkg delete scripts.prepare && npm pack && \
    npm install --global --prefix /opt/quorate ./quorate-*.tgz

FROM $BASE
COPY --from=build /opt/quorate /opt/quorate
RUN install -d -o 1000 -g 1000 -m 700 /var/lib/quorate
ENV PATH=/opt/quorate/bin:$PATH
# Kubernetes needs the user as a number.
USER 1000:1000
# This fails if the base has a Node that is too old, or lacks one of its libraries.
RUN quorate --version
# Without --data-dir, the data is in NAME.etcd below this directory.
WORKDIR /var/lib/quorate
ENV XDG_STATE_HOME=/tmp
VOLUME /var/lib/quorate
EXPOSE 2379 2380
ENTRYPOINT ["quorate"]
