# shellcheck shell=bash
# The disk images and kernels of the emulated machines in scripts/trials/machine_trial. Sourced after
# common.sh, never run.
# shellcheck source=scripts/lib/debian.sh
source "${root:?source common.sh first}/scripts/lib/debian.sh"

guests=$root/.build/machine-trial
# For each kernel: the suite that has it, and the suite of the other packages. Debian 11's C library
# is too old for Quoin.
declare -A kernel_suite=([5.10]=bullseye [6.1]=bookworm [6.12]=trixie)
declare -A system_suite=([5.10]=bookworm [6.1]=bookworm [6.12]=trixie)
# The guests reach no mirror, so they have the libraries that Quoin's package depends on.
guest_packages=systemd,systemd-sysv,udev,dbus,kmod,nftables,iproute2,iputils-ping,procps,curl,socat
guest_packages+=,nfs-common,busybox-static,libjemalloc2,libnghttp2-14,libstdc++6,libyaml-0-2

# prepare_system SUITE: installs Debian into $guests/SUITE.
prepare_system() {
  local tree=$guests/$1
  [[ ! -d $tree ]] || return 0
  say "Installing Debian $1 into $tree"
  rm -rf "$tree.partial"
  unshare --mount --pid --fork --kill-child --mount-proc mmdebstrap --quiet --variant=apt \
    --include="$guest_packages" --aptopt='Acquire::Languages "none"' --dpkgopt=force-unsafe-io \
    "$1" "$tree.partial" "$(debian_mirror)"
  rm "$tree.partial/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
  mv "$tree.partial" "$tree"
}

# make_initrd TREE VERSION: prints an initial RAM disk that loads only the disk's drivers. udev and the
# kernel load all other modules on demand, as on a real machine.
make_initrd() {
  local initrd=$1.initrd module
  mkdir -p "$initrd"/{dev,new}
  cp "$1/usr/bin/busybox" "$initrd/"
  modprobe --dirname "$1" --set-version "$2" --show-depends --all crc32c_generic virtio_pci \
    virtio_blk ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
    xz --decompress --stdout --force "$module" >"$initrd/${module##*/}.raw"
    echo "/busybox insmod /${module##*/}.raw"
  done >"$initrd/modules"
  printf '%s\n' '#!/busybox sh' '. /modules' '/busybox mount -t devtmpfs dev /dev' \
    '/busybox mount -t ext4 /dev/vda /new' 'exec /busybox switch_root /new /sbin/init' >"$initrd/init"
  chmod 755 "$initrd/init"
  (cd "$initrd" && find . | ./busybox cpio -o -H newc 2>/dev/null)
}

# prepare_guest KERNEL: writes vmlinuz, initrd and disk to $guests/KERNEL.
prepare_guest() {
  local target=$guests/$1 work=$guests/$1.work modules version
  local tree=$work/tree settings=$root/scripts/trials/machine_trial/system
  [[ -n ${kernel_suite[$1]:-} ]] || die "no kernel $1: choose from ${!kernel_suite[*]}"
  [[ ! -e $target/disk || -n $(find "$settings" -newer "$target/disk") ]] || return 0
  mkdir -p "$target"
  prepare_system "${system_suite[$1]}"
  say "Making a disk with Linux $1"
  [[ -d $target/package/root ]] || unpack_from_suite "${kernel_suite[$1]}" "$target/package" \
    '?and(?name(^linux-image-[0-9]),?reverse-depends(?exact-name(linux-image-amd64)))'
  rm -rf "$work"
  mkdir "$work"
  cp --archive --link "$guests/${system_suite[$1]}" "$tree"
  cp --recursive --remove-destination "$settings/." "$tree"
  modules=$(find "$target/package/root" -type d -path '*/lib/modules/*' -prune)
  version=${modules##*/}
  mkdir -p "$tree/usr/lib/modules"
  cp --archive --link "$modules" "$tree/usr/lib/modules/"
  rm -rf "$tree/usr/lib/modules/$version"/kernel/{sound,drivers/{gpu,media,net/{ethernet,wireless}}}
  depmod --basedir "$tree" "$version"
  systemctl --quiet --root="$tree" enable systemd-network{d,d-wait-online,-generator} trial-agent
  systemctl --quiet --root="$tree" mask {apt-daily,apt-daily-upgrade,dpkg-db-backup,fstrim}.timer \
    getty.target rpcbind.{service,socket}
  cp "$target/package/root/boot/vmlinuz-$version" "$target/vmlinuz"
  make_initrd "$tree" "$version" >"$target/initrd"
  mke2fs -q -t ext4 -d "$tree" "$work/disk" 6G >/dev/null
  mv "$work/disk" "$target/disk"
  rm -rf "$work"
}
