# shellcheck shell=bash
# The disk image and the packages of the systemd-nspawn machines in scripts/trials/runbook_trial.
# Sourced after common.sh, never run. Callers hold $cache/lock while they prepare either.
# shellcheck source=scripts/lib/debian.sh
source "${root:?source common.sh first}/scripts/lib/debian.sh"

cache=$root/.build/runbook-trial
mkdir -p "$cache"
# The machines reach no mirror, so the image has the libraries that Quoin's package depends on.
image_packages=systemd,systemd-sysv,dbus,iproute2,curl,libjemalloc2,libnghttp2-14,libstdc++6,libyaml-0-2
# Named after the list, so that a change to it replaces a cached image.
image=$cache/debian-$(sha256sum <<<"$image_packages" | cut -c -8)

prepare_image() {
  [[ ! -d $image ]] || return 0
  say "Installing Debian into $image"
  rm -rf "$image.partial"
  mkdir -p "$image.partial"
  debootstrap --variant=minbase --include="$image_packages" \
    bookworm "$image.partial" "$(debian_mirror)" >/dev/null
  mv "$image.partial" "$image"
}

# Fetches a program's packages, with the dependencies that the image lacks, into the directory
# $cache/$1.
download() {
  local directory=$cache/$1
  [[ ! -d $directory ]] || return 0
  mkdir -p "$directory.partial"
  (cd "$directory.partial" && apt-get download -qq "$@")
  mv "$directory.partial" "$directory"
}

# download_for_image NAME PACKAGE...: like download, but apt works out the dependencies.
download_for_image() {
  local directory=$cache/$1
  [[ ! -d $directory ]] || return 0
  mkdir -p "$directory.partial/partial"
  apt-get -qq install --yes --download-only --no-install-recommends \
    -o Dir::State::status="$image/var/lib/dpkg/status" -o Dir::Cache::archives="$directory.partial" \
    "${@:2}" >/dev/null
  mv "$directory.partial" "$directory"
}
