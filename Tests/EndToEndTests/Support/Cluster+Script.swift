import ClusterHarness
import KeyValueClient
import Testing

extension Cluster {
  /// Runs a bash script in the scratch directory, and expects every command in it to succeed.
  /// Afterwards, it stops the clusters in that directory's subdirectories.
  ///
  /// The script has the programs on its PATH, this cluster's address as `$host`, and these
  /// functions: `up` starts a cluster in `c`, `guest` runs a command as another user, `within`
  /// repeats a command until it succeeds, and `fails TEXT COMMAND…` expects that error.
  func expectScript(_ script: String, sourceLocation: SourceLocation = #_sourceLocation)
    async throws
  {
    let binaries = try ExecutablePaths.find().kvctl.dropLast("/kvctl".count)
    let prelude = """
      cd \(scratch.path); host=\(host)
      export PATH=\(binaries):$PATH HOME=$PWD XDG_CONFIG_HOME=$PWD/.config no_proxy='*'
      trap 'for d in */; do kvctl cluster down --data $d || true; done >/dev/null 2>&1' EXIT
      up() { kvctl cluster up --data c --detach --host $host --vip \(vip) "$@"; }
      guest() { setpriv --reuid 4242 --regid 4242 --clear-groups "$@"; }
      within() { for _ in $(seq 150); do "$@" && return; sleep 0.2; done; return 1; }
      fails() { ! "${@:2}" >said 2>&1 && grep -e "$1" said || { cat said >&2; return 1; }; }
      set -ex
      """
    let result = try await run("/bin/bash", ["-c", prelude + "\n" + script])
    let trace = result.errors.split(separator: "+ for d in").first ?? ""
    #expect(result.code == 0, "\(trace.suffix(1500))", sourceLocation: sourceLocation)
  }
}
