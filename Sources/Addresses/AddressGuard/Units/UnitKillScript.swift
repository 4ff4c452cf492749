import UnitSupervision

/// The shell script that systemd runs in place of a supervisor that died or hung. It kills
/// repeatedly, because systemd responds to the first kill by spawning `ExecStopPost=`.
enum UnitKillScript {
  static func text(for units: [UnitStatus], in hierarchy: CgroupHierarchy) -> String {
    let cgroups = quoted(units.compactMap(\.cgroup).map { hierarchy.mount + $0 })
    return """
      unset NOTIFY_SOCKET
      exec 2>/dev/null
      kill_tree() {
        [ -d "$1" ] || return 0
        echo 1 >"$1/cgroup.kill" && return
        while read -r pid; do [ "$pid" -le 1 ] || kill -KILL "$pid"; done <"$1/cgroup.procs"
        for child in "$1"/*/; do kill_tree "$child"; done
      }
      kill_all() { for cgroup in \(cgroups); do kill_tree "$cgroup"; done; }
      all_down() {
        states=$(systemctl show --property=ActiveState --value -- "$@") || return 1
        for state in $states; do [ "$state" = inactive ] || [ "$state" = failed ] || return 1; done
      }
      while :; do kill_all; sleep 0.01; done &
      set -- \(quoted(units.map(\.name)))
      until systemctl stop --no-block -- "$@"; all_down "$@"; do sleep 0.1; done
      kill $!
      kill_all
      rm -f "$0"

      """
  }

  private static func quoted(_ words: [String]) -> String {
    words.map { "'" + $0.replacing("'", with: #"'\''"#) + "'" }.joined(separator: " ")
  }
}
