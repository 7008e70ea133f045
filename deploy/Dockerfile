# In a clone of the repository: docker build -f deploy/Dockerfile -t quorate:0.2.0 .
FROM node:22-slim AS build
WORKDIR /source
COPY . .
RUN npm pack && npm install --global --prefix /opt/quorate ./quorate-*.tgz

FROM node:22-slim
COPY --from=build /opt/quorate /opt/quorate
RUN install -d -o node -g node -m 700 /var/lib/quorate
ENV PATH=/opt/quorate/bin:$PATH
# The user node. Kubernetes needs the number.
USER 1000:1000
# Without --data-dir, the data is in NAME.etcd below this directory.
WORKDIR /var/lib/quorate
VOLUME /var/lib/quorate
EXPOSE 2379 2380
ENTRYPOINT ["quorate"]
