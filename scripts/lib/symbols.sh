# shellcheck shell=bash
# Symbol graphs of the libraries' public API. Source it after common.sh.
# shellcheck disable=SC2154 # common.sh sets root, and with_scratch sets scratch

# with_scratch extract_symbols DIRECTORY MODULE...: writes the graphs into DIRECTORY/MODULE.
# It reads the release build; `swift package dump-symbol-graph` would compile everything again.
extract_symbols() {
  local output=$1 module map target flags=()
  # Between them, these two depend on every library.
  QUOIN_EXECUTABLES='kvnode faultlab' swift_build
  target=$(swift -print-target-info | sed -n 's/.*"triple": "\(.*\)".*/\1/p')
  # Swift modules have generated module maps too, one directory deeper.
  for map in "$root"/Sources/Base/*/module.modulemap "$scratch"/release/*.build/module.modulemap \
    "$scratch"/checkouts/*/Sources/*/include/module.modulemap; do
    flags+=(-Xcc "-fmodule-map-file=$map")
  done
  for module in "${@:2}"; do
    mkdir "$output/$module"
    swift symbolgraph-extract -module-name "$module" -target "$target" "${flags[@]}" \
      -I "$scratch/release/Modules" -module-cache-path "$output/cache" \
      -minimum-access-level public -skip-synthesized-members -emit-extension-block-symbols \
      -output-dir "$output/$module"
  done
}
