# In the root of the checkout:
#   docker build -f deploy/container/Dockerfile --build-arg VERSION=$(deploy/package/version) -t rondo .
# The Helm chart and the manifest expect the chart's version as the tag:
#   docker tag rondo registry.example.com/rondo:$(sed -n 's/^version: //p' deploy/helm/rondo/Chart.yaml)
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Without VERSION, the binary reports the number in internal/version.
ARG VERSION
RUN deploy/package/compile "$(go env GOARCH)" "$VERSION" /out/rondo \
 && CGO_ENABLED=0 go -C deploy/controller build -trimpath -ldflags '-s -w' -o /out/rondo-controller . \
 && deploy/package/licenses deploy/controller >/out/THIRD-PARTY-LICENSES

FROM alpine:3.22
# The hooks of the StatefulSet need curl. Backups to S3 need the certificates. Health checks and scripts for Redis's image need
# redis-cli, bash, and the users redis and valkey.
RUN apk add --no-cache bash ca-certificates curl valkey-cli \
 && addgroup -S -g 10001 rondo \
 && adduser -S -H -u 10001 -G rondo -h /var/lib/rondo rondo \
 && printf '%s:x:999:1000::/data:/sbin/nologin\n' redis valkey >>/etc/passwd \
 && printf '%s:x:1000:\n' redis valkey >>/etc/group
COPY --from=build /src/LICENSE /out/THIRD-PARTY-LICENSES /usr/share/licenses/rondo/
COPY --from=build /out/rondo /out/rondo-controller /src/deploy/container/docker-entrypoint.sh /usr/bin/
# The file /usr/share/rondo/image tells the binary that it runs in this image.
RUN install -d -o 10001 -g 10001 -m 700 /etc/rondo \
 && install -d -o 10001 -g 10001 -m 755 /var/lib/rondo \
 && install -d -o 999 -g 1000 -m 1777 /data \
 && install -d -m 755 /usr/share/rondo \
 && touch /usr/share/rondo/image \
 && ln -s rondo /usr/bin/redis-server \
 && ln -s rondo /usr/bin/valkey-server \
 && ln -sf valkey-cli /usr/bin/redis-cli
# The data is one level below the volume, whose root can hold lost+found. Without a volume there, redis-server stores into /data.
ENV RONDO_DIR=/var/lib/rondo/data RONDO_LISTEN=0.0.0.0:6379
# A volume from Redis can have any owner. The binary changes to the owner of its data before it serves.
USER 0:0
VOLUME /data
WORKDIR /data
EXPOSE 6379 7379 8379 16379 17379 17379/udp 18379 26379 27379 28379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]
