# shellcheck shell=bash
# Shows the progress of `swift build`. Sourced by common.sh, never run.
#
# SwiftPM's own counter adds a Swift module to its total only when it starts to compile it, so it
# stands at 99 % for most of a build.

# count_build_steps PLAN TARGET: prints the numbers of Swift modules and of C files that TARGET
# needs. PLAN is SwiftPM's llbuild manifest, which also describes targets that are not built.
count_build_steps() {
  awk -v target="$2" '
    function nodes(line, into) {
      sub(/^[^[]*\["/, "", line)
      sub(/"\]$/, "", line)
      return split(line, into, /","/)
    }
    /^  "/ { command++ }
    index($0, "  \"" target "\": [") == 1 { pending = nodes($0, stack) }
    /^    inputs:/ { inputs[command] = $0 }
    /^    outputs:/ { for (n = nodes($0, list); n; n--) producer[list[n]] = command }
    /^    tool: clang/ { kind[command] = "c" }
    /^    description: "Compiling Swift Module/ { kind[command] = "swift" }
    END {
      while (pending) {
        command = producer[stack[pending--]]
        if (!command || seen[command]++) continue
        total[kind[command]]++
        for (n = nodes(inputs[command], list); n; n--) stack[++pending] = list[n]
      }
      print total["swift"] + 0, total["c"] + 0
    }' "$1"
}

# show_progress PLAN SWIFT_BUILD_ARGUMENT...: copies the output of `swift build`, with one line of
# progress in place of its steps. A terminal gets an update every second, and a log every 30.
show_progress() {
  local plan=$1 target=main began=$SECONDS shown=$SECONDS interval=30 start='' end=$'\n'
  local line pending='' status files=0 module_total='' file_total
  local -A compiled=()
  [[ $* != *--build-tests* && $* != *quoinPackageTests* ]] || target='test'
  if [[ -t 1 ]]; then interval=1 start=$'\r\e[K' end=''; fi
  while :; do
    status=0
    IFS= read -r -t 1 line || status=$?
    # A timeout can interrupt a line.
    pending+=$line
    if ((status <= 128)); then
      if [[ $pending =~ ^\[[0-9]+/[0-9]+\]\ (.*) ]]; then
        [[ -n $module_total ]] ||
          read -r module_total file_total < <(count_build_steps "$plan" "$target") || true
        case ${BASH_REMATCH[1]} in
          Compiling\ *.swift) read -r _ line _ <<<"${BASH_REMATCH[1]}" && compiled[$line]=1 ;;
          Compiling\ *.[cS] | Compiling\ *.cc) files=$((files + 1)) ;;
        esac
      # A build of some targets does not use every package.
      elif [[ -n $pending && $pending != *"is not used by any target" ]]; then
        printf '%s%s\n' "$start" "$pending"
      fi
      pending=''
      ((status == 0)) || break
    fi
    if [[ -z $module_total ]] || ((SECONDS - shown < interval)); then continue; fi
    shown=$SECONDS
    printf '%s%d:%02d  compiled %d of %d Swift modules, and %d of %d C files%s' "$start" \
      $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) "${#compiled[@]}" "$module_total" \
      "$files" "$file_total" "$end"
  done
  printf '%s' "$start"
}
