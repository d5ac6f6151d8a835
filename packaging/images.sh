#!/usr/bin/env bash
# Builds and publishes the two images of docker/Dockerfile. The steps are separate so that the builds need no credentials.
#
#   packaging/images.sh build DIRECTORY          builds and checks both images for this machine, and saves them in DIRECTORY
#   packaging/images.sh publish DIRECTORY NAME   pushes the saved amd64 and arm64 images to NAME, such as REGISTRY/OWNER/IMAGE
#
# The published tags are VERSION and latest for the gateway alone, and VERSION-standalone and standalone for the other image.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
version=$("$root/packaging/version.sh")
targets=(slim standalone)
architectures=(amd64 arm64)

build() {
    local directory=$1 architecture target image printed
    architecture=$(docker version --format '{{.Server.Arch}}')
    mkdir -p "$directory"
    for target in "${targets[@]}"; do
        image=pgqueue-gateway:$target-$architecture
        docker build --file "$root/docker/Dockerfile" --target "$target" --tag "$image" \
            --label "org.opencontainers.image.version=$version" "$root"
        printed=$(docker run --rm --entrypoint pgqueue-gateway "$image" --version)
        [[ $printed == "pgqueue-gateway $version" ]] || { echo "$image reports \"$printed\", not version $version" >&2; exit 1; }
        docker run --rm --entrypoint test "$image" -s /usr/share/doc/pgqueue-gateway/THIRD-PARTY-NOTICES.txt ||
            { echo "$image has no license notices" >&2; exit 1; }
        docker save --output "$directory/$target-$architecture.tar" "$image"
    done
}

# push TARGET NAME TAG ALIAS: one image for each architecture, and an index of them under TAG and ALIAS.
push() {
    local target=$1 name=$2 tag=$3 alias=$4 architecture images=()
    for architecture in "${architectures[@]}"; do
        docker tag "pgqueue-gateway:$target-$architecture" "$name:$tag-$architecture"
        docker push "$name:$tag-$architecture"
        images+=("$name:$tag-$architecture")
    done
    docker buildx imagetools create --tag "$name:$tag" --tag "$name:$alias" "${images[@]}"
}

publish() {
    local directory=$1 name target architecture
    # Image names must be lowercase, and the names of repository owners need not be.
    name=$(tr '[:upper:]' '[:lower:]' <<<"$2")
    # Nothing is pushed unless all four images load.
    for target in "${targets[@]}"; do
        for architecture in "${architectures[@]}"; do
            docker load --input "$directory/$target-$architecture.tar"
        done
    done
    push slim "$name" "$version" latest
    push standalone "$name" "$version-standalone" standalone
}

case "${1:-}-$#" in
    build-2 | publish-3) "$@" ;;
    *) echo "usage: packaging/images.sh build DIRECTORY | publish DIRECTORY NAME" >&2; exit 2 ;;
esac
