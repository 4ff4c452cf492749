internal import AddressDefinition
internal import ClientProtocol

/// Translates the scripts and processes that the instances of one address track.
final class KeepalivedChecks {
  /// Programs that run whatever their arguments say. In addresses.programs, one of them would let
  /// the cluster's administrators run any command on the host, so no translation may name it.
  private static let interpreters =
    "sh bash dash ash ksh zsh csh tcsh fish busybox python pypy perl ruby node nodejs deno php lua "
    + "luajit tclsh expect Rscript java pwsh awk gawk sed env sudo su runuser timeout "
    + "xargs find nohup nice flock chroot nsenter ssh docker podman kubectl socat nc ncat "
    + "curl wget psql mysql mariadb negate check_by_ssh systemctl"

  private let blocks: [[String]: KeepalivedStatement]
  /// The path that each program's name stands for.
  private var paths: [String: String] = [:]

  init(blocks: [[String]: KeepalivedStatement]) { self.blocks = blocks }

  func add(trackedBy source: KeepalivedStatement, to address: inout ServiceAddressDefinition) {
    for (list, kind) in [("track_script", "vrrp_script"), ("track_process", "vrrp_track_process")] {
      for entry in source.entries(list) {
        guard let block = blocks[[kind, entry.use(0) ?? ""]] else {
          entry.skip("there is no \(kind) with this name")
          continue
        }
        add(block, entry: entry, to: &address)
      }
    }
  }

  private func add(
    _ block: KeepalivedStatement, entry: KeepalivedStatement,
    to address: inout ServiceAddressDefinition
  ) {
    let weight = entry.words.contains("weight") ? entry : block.setting("weight")
    guard weight?.words.contains("reverse") != true else {
      return entry.skip("a check cannot be reversed, so the address does not get this one")
    }
    guard let check = self.check(of: block) else {
      return entry.skip("the address does not get this check")
    }
    block.use(1)
    block.setting("weight")?.use(1)
    if weight === entry { entry.use(2) }
    let isFirst = address.check == nil
    guard
      ([address.check] + address.extraChecks).contains(check)
        || address.attempt(
          entry, { if isFirst { $0.check = check } else { $0.extraChecks += [check] } })
    else { return }
    entry.note(
      weight?.words.last ?? "0" == "0"
        ? "if it fails on every node, one keeps the address; policy: follow would release it"
        : "a check has no weight: the address moves whenever it fails and another node passes")
    // keepalived's defaults. A script's timeout is its interval.
    let interval = block.setting("interval")?.seconds ?? "1s"
    var timed = address
    let timing = [
      ("interval", interval), ("timeout", block.setting("timeout")?.seconds ?? interval),
      ("rise", block.setting("rise")?.use(1) ?? "1"),
      ("fall", block.setting("fall")?.use(1) ?? "1"),
    ]
    for (key, text) in timing { timed.attempt(block) { try $0.set(key, text: text) } }
    if isFirst { address = timed }
    guard timed != address else { return }
    address.interval = max(address.interval ?? .seconds(1), timed.interval ?? .seconds(1))
    address.timeout = max(address.timeout ?? .seconds(1), timed.timeout ?? .seconds(1))
    address.rise = max(address.rise ?? 1, timed.rise ?? 1)
    address.fall = max(address.fall ?? 1, timed.fall ?? 1)
    block.note("the address's checks share the largest interval, timeout, rise and fall")
  }

  private func check(of block: KeepalivedStatement) -> String? {
    guard let line = block.setting(block.keyword == "vrrp_script" ? "script" : "process"),
      let command = line.use(1)
    else { return nil }
    let check = line.keyword == "script" ? check(running: command, line) : "process:" + command
    if let probe = check.flatMap({ HealthCheck.Probe($0) }) { return probe.description }
    block.skip(
      line.keyword == "process"
        ? "a process check needs a name, without a path or spaces"
        : "it needs a shell or a system program; use a tcp, http or process check, or write a "
          + "script that runs this one fixed command")
    return nil
  }

  private func check(running command: String, _ line: KeepalivedStatement) -> String? {
    func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }
    guard !command.contains("\\"), !command.contains("\u{FFFD}"),
      var words = CommandWords.split(command[...]), let first = words.first
    else { return nil }
    // `bash /path/script` needs no interpreter once the script is executable.
    let isWrapped = ["sh", "bash"].contains(name(first)) && words.dropFirst().first?.first == "/"
    if isWrapped { words.removeFirst() }
    let (path, program, arguments) = (words[0], name(words[0]), words.dropFirst())
    if let last = arguments.last, ServiceAddress.isName(last), !last.hasPrefix("-"),
      ["killall -0", "pidof", "pidof -s", "pgrep -x", "pkill -0 -x", "pgrep", "pkill -0"]
        .contains(([program] + arguments.dropLast()).joined(separator: " "))
    {
      line.note("it becomes a check for a process with exactly this name")
      return "process:" + last
    }
    let stems = program.split(separator: "-").map { $0.prefix { !$0.isNumber && $0 != "." } }
    // All programs share one directory, so another script with the same name needs a new one.
    let stored =
      (1...).lazy.map { $0 == 1 ? program : "\($0)-\(program)" }
      .first { paths[$0, default: path] == path } ?? program
    guard path.hasPrefix("/"), !path.contains("/../"),
      !["/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/"].contains(where: path.hasPrefix),
      program.hasSuffix(".sh")
        || !Self.interpreters.split(separator: " ").contains(where: stems.contains),
      let probe = HealthCheck.Probe(
        "program:" + ([stored] + arguments).map(CommandWords.quoted).joined(separator: " "))
    else { return nil }
    paths[stored] = path
    line.note(
      "copy \(path) into addresses.programs (/etc/quoin/programs) on each host"
        + (stored == program ? "" : ", as \(stored)")
        + (isWrapped ? ", executable and with a #! line" : "")
        + ", unless its arguments can name a command; it will run without privileges", .action)
    return probe.description
  }
}
