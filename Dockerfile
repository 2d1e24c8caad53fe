# The command semel, in an image without a shell. docs/operating/deploying.md has its use.
#
#   docker build -t semel .

FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
ENV CGO_ENABLED=0 GOWORK=off
COPY go.mod go.sum ./
RUN go mod download

# Go reads the version from .git. If a tracked file is missing, that version ends in "+dirty".
COPY . .
ARG TARGETOS TARGETARCH
RUN GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags='-s -w' -o /image/usr/local/bin/semel ./cmd/semel

# The command also needs CA certificates, a name for its user, and the folder /tmp for imports.
RUN install -D -m 644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && install -D -m 644 LICENSE /image/usr/share/doc/semel/LICENSE \
    && install -d -m 1777 /image/tmp \
    && echo 'semel:x:65532:65532::/nonexistent:/sbin/nologin' >/image/etc/passwd

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/bin

# Kubernetes can check runAsNonRoot only if the user is a number.
USER 65532:65532
ENTRYPOINT ["semel"]
