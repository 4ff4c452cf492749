# shellcheck shell=bash
# Go, etcd's Go client and go-fuse, from Debian. Sourced by common.sh, never run.

go_packages=(golang-go golang-etcd-server-dev golang-github-hanwen-go-fuse-dev)
go_sources=(docs/examples/go scripts/bench/{client_isolation/clients,compare_etcd/load}
  scripts/bench/degraded_matrix/devices scripts/trials/{handover,power_loss}_trial)

# GOPATH mode builds against Debian's source packages, so no module is downloaded.
debian_go() (
  cd "${root:?source common.sh first}" &&
    GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go "$@"
)

# Whether the packages are installed, or this user can install them.
go_is_available() {
  command -v dpkg-query >/dev/null && [[ $EUID == 0 || -z $(missing_of "${go_packages[@]}") ]]
}

# Builds the program in $1, a directory relative to the checkout, into the file $2.
build_go() {
  command -v dpkg-query >/dev/null || die "not a Debian system: this needs Go and etcd's Go client"
  require_packages "${go_packages[@]}"
  debian_go build -o "$2" "./$1"
}

lint_go() {
  local differences
  if ! go_is_available; then
    report_skip "checking the Go programs: it needs Debian's ${go_packages[*]}"
    return
  fi
  require_packages "${go_packages[@]}"
  differences=$(cd "$root" && gofmt -d "${go_sources[@]}")
  [[ -z $differences ]] || die "Go sources are not formatted: run scripts/fix"$'\n'"$differences"
  debian_go vet "${go_sources[@]/#/./}"
}
