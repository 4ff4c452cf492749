# shellcheck shell=bash
# Build functions (docs/decisions/0008-one-build.md). Sourced by common.sh, never run.
#
# All of a user's checkouts share one SwiftPM scratch directory, so dependencies compile only once.
# The products are copied into the checkout, where another checkout's build cannot change them.
# shellcheck disable=SC2154 # common.sh sets root

# For BoringSSL, the only C++. Checking its memory accesses would make logins time out. Its atomics
# stay instrumented, or ThreadSanitizer would report the objects that its reference counts protect.
tsan_cxx_flags=(-O1 -fno-sanitize-thread-memory-access -fno-sanitize-thread-func-entry-exit)

# Selects the build variant and sets `programs` to its output directory.
select_build() {
  build_variant=$1
  programs=$root/.build/$build_variant
  build_flags=()
  local debug_info=${QUOIN_DEBUG_INFO:+dwarf}
  case $build_variant in
    release | optimized) build_flags+=(--configuration release -Xswiftc -enforce-exclusivity=unchecked) ;;
    checked) build_flags+=(--configuration release) ;;
    unoptimized) build_flags+=(--configuration debug) ;;
    asan) build_flags+=(--configuration release --sanitize address) ;;
    tsan) build_flags+=(--configuration release --sanitize thread) ;;
  esac
  if [[ $build_variant == tsan ]]; then
    local flag
    for flag in "${tsan_cxx_flags[@]}"; do build_flags+=(-Xcxx "$flag"); done
  fi
  build_flags+=(-debug-info-format "${debug_info:-none}")
}
select_build release

toolchain_resources() {
  swift -print-target-info | sed -n 's/.*"runtimeResourcePath": "\(.*\)".*/\1/p'
}

has_lld() { [[ -x $(toolchain_resources)/../../bin/ld.lld ]]; }

# Whether the toolchain can link Swift's runtime into a binary.
has_static_runtime() {
  local resources library
  resources=$(toolchain_resources)
  for library in swiftCore _FoundationCShims _FoundationCollections; do
    [[ -e ${resources}_static/linux/lib$library.a ]] || return 1
  done
  has_lld
}

# Prints the scratch directory for this user, toolchain and set of flags. SwiftPM itself tracks
# sources and package versions.
scratch_directory() {
  local cache=${QUOIN_BUILD_CACHE:-${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/quoin} key
  mkdir -p "$cache" 2>/dev/null && [[ -O $cache ]] || cache=$root/.build/cache
  key=$({
    readlink -f "$(command -v swift)"
    swift --version 2>/dev/null
    echo "$EUID ${build_flags[*]}"
  } | sha256sum)
  realpath --canonicalize-missing "$cache/$build_variant-${key:0:12}"
}

# Runs a command with `scratch` set, while no other build uses that directory.
with_scratch() {
  local scratch lock commit
  install_missing
  require_swift
  scratch=$(scratch_directory)
  mkdir -p "$scratch"
  exec {lock}>"$scratch/checkout.lock"
  flock --nonblock "$lock" || {
    say "Waiting for another build in $scratch"
    flock "$lock"
  }
  # `swift build -c release` leaves a link here.
  [[ ! -L $programs ]] || rm "$programs"
  mkdir -p "$programs"
  (
    # shellcheck disable=SC2030 # Only this build is testable.
    export QUOIN_BUILD=testable
    # For --version. A new value recompiles kvnode and kvctl, so only the shipped builds have it.
    if [[ $build_variant =~ ^(release|optimized)$ && -z ${QUOIN_COMMIT:-} ]] &&
      commit=$(git -C "$root" describe --always --dirty=+ --exclude '*' 2>/dev/null); then
      export QUOIN_COMMIT=$commit
    fi
    resolve
    "$@" {lock}>&-
  )
  exec {lock}>&-
}

swift_resolve() { swift package --package-path "$root" --scratch-path "$scratch" resolve "$@" >&2; }

# Prints a line "NAME VERSION" for each dependency that this checkout has resolved.
resolved_versions() {
  sed -nE 's/^ *"(identity|version|branch)" : "(.*)",?$/\2/p' "$root/Package.resolved" |
    paste -d' ' - - | sort
}

# Prints the same for a release.
release_versions() { grep '^[^#]' "$root/scripts/packaging/swift-dependencies.txt" | sort; }

# Moves each dependency to the version of a release, and fails if any other remains.
resolve_release_versions() {
  local name version
  while read -r name version; do
    swift_resolve "$name" --version "$version" </dev/null ||
      die "cannot resolve $name to $version: update scripts/packaging/swift-dependencies.txt"
  done < <(comm -23 <(release_versions) <(resolved_versions))
  diff <(release_versions) <(resolved_versions) >&2 ||
    die "the resolved dependencies (>) differ from scripts/packaging/swift-dependencies.txt (<)"
}

# Fetches the dependencies, or checks out the versions that this checkout has resolved.
resolve() {
  if [[ ! -e $scratch/checkouts/swift-nio-http2 ]] ||
    ! cmp --silent "$root/Package.resolved" "$scratch/last.resolved"; then
    swift_resolve
  fi
  [[ -z ${QUOIN_EXACT_DEPENDENCIES:-} ]] || resolve_release_versions
  cp "$root/Package.resolved" "$scratch/last.resolved"
}

# Most of the compile time of BoringSSL's 500 files is spent parsing the same standard headers.
# Precompiles them and prints the path. Fails if the compiler flags to match are unknown.
precompiled_header() {
  local header=$scratch/standard.h package options=(-std=c++17 -fPIC -fblocks) clang
  clang=$(toolchain_resources)/../../bin/clang
  for package in swift-crypto swift-nio-ssl; do
    grep --quiet 'cxxLanguageStandard: .cxx17' "$scratch/checkouts/$package/Package.swift" || return
  done
  [[ -z ${CC:-} && $build_variant != asan ]] || return
  case $build_variant in
    unoptimized) ;;
    tsan) options+=(-fsanitize=thread "${tsan_cxx_flags[@]}") ;;
    *) options+=(-O2) ;;
  esac
  # Rebuild the precompiled header if it is missing or a system upgrade has invalidated it.
  if ! "$clang" "${options[@]}" -include-pch "$header.pch" -fsyntax-only -x c++ /dev/null 2>/dev/null
  then
    printf '#include <%s>\n' algorithm array atomic limits memory new optional string_view \
      type_traits utility >"$header"
    "$clang" "${options[@]}" -fpch-instantiate-templates -x c++-header "$header" -o "$header.pch" ||
      return
  fi
  echo "$header.pch"
}

swift_build() {
  local header more=()
  if has_lld; then more+=(-Xswiftc -use-ld=lld); fi
  if header=$(precompiled_header); then more+=(-Xcxx -include-pch -Xcxx "$header"); fi
  # The compilers need about 15 % less processor time with jemalloc, which kvnode needs anyway.
  if [[ -z $(LD_PRELOAD=libjemalloc.so.2 env true 2>&1) ]]; then
    local -x LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always
  fi
  swift build --package-path "$root" --scratch-path "$scratch" "${build_flags[@]}" "${more[@]}" \
    "$@" 2>&1 | show_progress "$scratch/$(build_configuration).yaml" "$@" >&2
}

build_configuration() {
  if [[ ${build_flags[*]} == *"--configuration debug"* ]]; then echo debug; else echo release; fi
}

# Copies products into the checkout. Uses a rename, because the old binaries may be running.
copy_out() {
  local file
  for file in "$@"; do
    cp --reflink=auto "$scratch/$(build_configuration)/$file" "$programs/.$file.new"
    mv "$programs/.$file.new" "$programs/$file"
  done
}

# Prints a binary's build variant, debug setting, toolchain, modification time and size.
build_facts() {
  printf '%s ' "$build_variant" "${QUOIN_DEBUG_INFO:-}" "$(readlink -f "$(command -v swift)")" \
    "$(stat --format='%y %s' "$programs/$1")"
}

# Succeeds if binary $1 was built here and no source has changed since that build started. Compares
# ctime, so a source restored with its old mtime counts as changed. Further arguments are additional
# source directories.
is_built() {
  local stamp=$programs/.built-$1
  if [[ -n ${QUOIN_EXACT_DEPENDENCIES:-} ]]; then
    [[ -e $root/Package.resolved && $(resolved_versions) == "$(release_versions)" ]] || return 1
  fi
  [[ -x $programs/$1 && -e $stamp && $(<"$stamp") == "$(build_facts "$1")" ]] || return 1
  [[ -z $(find "$root"/Package.{swift,resolved} "$root"/{Sources,Jepsen-style/Sources} \
    "$root"/Tests/{RequestCost,ReplicaLoad} "$root/scripts/lib/build.sh" "${@:2}" \
    -cnewer "$stamp" -print -quit) ]]
}

# Records that the named binaries are built from the sources as they were when `$1` was touched.
mark_built() {
  local product
  for product in "${@:2}"; do
    build_facts "$product" >"$programs/.built-$product"
    touch --reference="$1" "$programs/.built-$product"
  done
}

link_programs() {
  touch "$programs/.began"
  # tsan_runtime.c can only wrap the functions of a shared runtime.
  if [[ $build_variant != tsan ]] && has_static_runtime; then
    # shellcheck disable=SC2031 # It extends the caller's value.
    local -x QUOIN_BUILD="$QUOIN_BUILD static-runtime"
  fi
  QUOIN_TARGETS=$* swift_build
  copy_out "$@"
  mark_built "$programs/.began" "$@"
}

# Builds those of the named binaries that are out of date.
build_programs() {
  local product stale=()
  for product in "$@"; do is_built "$product" || stale+=("$product"); done
  ((${#stale[@]})) || return 0
  say "Building ${stale[*]}"
  with_scratch link_programs "${stale[@]}"
}

link_everything() {
  touch "$programs/.began-tests"
  # The import check rejects a module that imports one it does not declare. It scans every module
  # before the first compiler starts, so other builds do without it.
  swift_build --build-tests --explicit-target-dependency-import-check error
  copy_out quoinPackageTests.xctest
  # The test bundle cannot have a static runtime, so the binaries are linked a second time.
  link_programs "$@"
  mark_built "$programs/.began-tests" quoinPackageTests.xctest
}

# Builds every module, binary, example and test. Skips an up-to-date test bundle, because SwiftPM
# would treat the second link step as a change.
build_everything() {
  local binaries=(kvnode kvctl vipguard faultlab SimulationWorker RequestCost)
  if is_built quoinPackageTests.xctest "$root"/{Tests,Jepsen-style/Tests}; then
    build_programs "${binaries[@]}"
  else
    with_scratch link_everything "${binaries[@]}"
  fi
}

link_tests() {
  QUOIN_TARGETS=$* swift_build --product quoinPackageTests
  copy_out quoinPackageTests.xctest
}

# Builds the named test targets and only what they need.
build_tests() { with_scratch link_tests "$@"; }
