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
# The hooks of the StatefulSet need curl. Backups to S3 need the certificates.
RUN apk add --no-cache ca-certificates curl \
 && addgroup -S -g 10001 rondo \
 && adduser -S -H -u 10001 -G rondo -h /var/lib/rondo rondo \
 && install -d -o rondo -g rondo -m 700 /var/lib/rondo /etc/rondo
COPY --from=build /src/LICENSE /out/THIRD-PARTY-LICENSES /usr/share/licenses/rondo/
COPY --from=build /out/rondo /out/rondo-controller /usr/bin/
# The data is one level below the volume, whose root can hold lost+found.
ENV RONDO_DIR=/var/lib/rondo/data RONDO_LISTEN=0.0.0.0:6379
USER 10001:10001
EXPOSE 6379 7379 8379 16379 17379 17379/udp 18379 26379 27379 28379
ENTRYPOINT ["rondo"]
CMD ["server"]
