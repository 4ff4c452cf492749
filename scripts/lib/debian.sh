# shellcheck shell=bash
# Packages of other Debian releases than this machine's. Sourced after common.sh, never run.

# The URL of the Debian mirror that this machine's apt uses.
debian_mirror() {
  local mirror
  # shellcheck disable=SC2016 # apt expands the field, not the shell.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  printf '%s\n' "${mirror:-http://deb.debian.org/debian}"
}

# unpack_from_suite SUITE DIRECTORY PACKAGE...: unpacks the packages, without their dependencies, into
# DIRECTORY/root. A package may be a pattern of apt-patterns(7). apt keeps its state in DIRECTORY, so
# the system's sources and package lists do not change.
unpack_from_suite() (
  local suite=$1 state=$2 package
  local keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  local apt=(apt-get -qq
    -o "Dir::Etc::SourceList=$state/sources.list" -o "Dir::Etc::SourceParts=$state/empty"
    -o "Dir::Etc::Preferences=$state/preferences" -o "Dir::Etc::PreferencesParts=$state/empty"
    -o "Dir::State::Lists=$state/lists" -o "Dir::State::Status=$state/status"
    -o "Dir::Cache=$state/cache" -o Acquire::Languages=none -o APT::Default-Release=)
  # A caller's `if` disables errexit, so every step is checked.
  mkdir -p "$state"/{empty,lists/partial,cache/archives/partial} && cd "$state" || return
  # apt downloads as an unprivileged user, which must be able to enter the directory.
  chmod 755 . && : >status || return
  printf 'deb [signed-by=%s target=Packages] %s %s main\n' \
    "$keyring" "$(debian_mirror)" "$suite" >sources.list || return
  "${apt[@]}" --error-on=any update || return
  "${apt[@]}" download "${@:3}" || return
  for package in ./*.deb; do dpkg -x "$package" root || return; done
)
