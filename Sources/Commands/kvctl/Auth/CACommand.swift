internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import FoundationEssentials
internal import JSONText
internal import RaftTypes

struct CACommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "ca", abstract: "Show, export or rotate the cluster's certificate authority.",
    discussion: "Run these as root on a member's machine.",
    subcommands: [Show.self, Export.self, Rotate.self], defaultSubcommand: Show.self)

  struct Show: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show the fingerprint and expiry of each trusted CA.",
      discussion: """
        Examples:
          kvctl ca show
        """)

    @OptionGroup var dataDirectory: DataDirectoryOptions
    @OptionGroup var output: OutputOptions

    func run() throws {
      let directory = try LocalNode.withCA(in: dataDirectory.memberDirectory).certificateDirectory
      let pending =
        try directory.rotation() == nil
        ? [] : ["a rotation is in progress; to complete it, run kvctl ca rotate --finish"]
      let active = try directory.ca().map(CACertificate.init)
      let trusted = try directory.trustedCAs().map {
        (ca: $0, end: LogTime(milliseconds: UInt64(max(0, $0.expiry.timeIntervalSince1970)) * 1000))
      }
      let lines = try trusted.flatMap { ca, end in
        [
          try ca.fingerprint,
          "  \(ca == active ? "in use" : "trusted"), expires on \(end.utc.prefix(10))",
        ]
      }
      try output.print(lines + pending + ["clients need \(directory.caFile)"]) { json in
        try json.member("cas", each: trusted) {
          $0.member("fingerprint", try $1.ca.fingerprint)
          $0.member("in_use", $1.ca == active)
          $0.member("expires_ms", $1.end.milliseconds)
        }
        json.member("rotating", !pending.isEmpty)
        json.member("ca_file", directory.caFile)
      }
    }
  }

  struct Export: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Write the CA's certificate and private key to a new file.",
      discussion: """
        With this file, kvctl setup --restore --ca creates a cluster that existing clients trust. \
        The key grants full control of the cluster: store it off-site, like a password.

        Examples:
          kvctl ca export quoin-ca.pem
        """)

    @Argument(help: "File to create, or - for standard output.") var file: String
    @Flag(help: "Replace the file if it exists.") var force = false
    @OptionGroup var dataDirectory: DataDirectoryOptions
    @OptionGroup var output: OutputOptions

    func run() throws {
      let ca = try CARotation(
        in: dataDirectory.memberDirectory, monitor: NoOpProgressMonitor(), dialer: Dialer()
      )
      .current()
      guard file != "-" else {
        return try output.print(ca.exportText.split(separator: "\n").map(String.init)) {
          $0.member("pem", try ca.exportText)
        }
      }
      try FileKind.checkIsNew(file, isForced: force)
      try SecretFile.write(ca.exportText, to: file, isSecret: true)
      try output.print(["wrote \(file); it grants full control of the cluster"]) {
        $0.member("file", file)
      }
    }
  }

  struct Rotate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Replace the CA.",
      discussion: """
        A planned rotation causes no downtime. First run kvctl ca rotate, which makes every \
        member trust a new CA in addition to the old one. Give clients the updated CA file, then \
        run --finish on the same machine.

        Use --compromised if a disk or the CA's key was stolen. This node restarts with a new CA \
        and stops trusting the old one at once. kvctl prints a command to run on each other \
        member. The cluster is unavailable until a majority of the members has run that command. \
        --finish then resets root's password and all login tokens.

        Examples:
          kvctl ca rotate
          kvctl ca rotate --finish
          kvctl ca rotate --compromised
        """)

    @Argument(
      help: "With --compromised: the first machine's token, or - to read it from standard input.")
    var token: String?
    @Flag(help: "Complete the rotation that was started on this machine.") var finish = false
    @Flag(help: "Stop trusting the old CA immediately.") var compromised = false
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var dataDirectory: DataDirectoryOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
      guard token == nil || compromised && !finish else {
        throw ValidationError(
          "The token argument needs --compromised, and cannot be combined with --finish.")
      }
    }

    func run() async throws {
      let rotation = try CARotation(
        in: dataDirectory.memberDirectory, monitor: TerminalProgressMonitor(), dialer: Dialer())
      let finishCommand = "kvctl ca rotate --finish" + dataDirectory.option
      if finish { return try await complete(rotation) }
      guard compromised else {
        let next = try await rotation.begin(abandoning: yes)
        return try output.print([
          "all members trust a second CA: \(try next.fingerprint)",
          "distribute \(rotation.certificateDirectory.caFile) (both CAs) to every client, then run "
            + "on this machine:",
          "  " + finishCommand,
        ]) {
          $0.member("state", "started")
          $0.member("fingerprint", try next.fingerprint)
          $0.member("ca_file", rotation.certificateDirectory.caFile)
        }
      }
      guard let text = token else { return try await replace(rotation, then: finishCommand) }
      guard let token = JoinToken(try SecretArguments.joinToken(text)) else {
        throw CommandFailure(
          "the token is invalid; copy and paste the entire token", status: .usage)
      }
      try await rotation.adoptReplacement(token)
      try output.print(["this machine trusts only the new CA"]) { $0.member("state", "adopted") }
    }

    private func replace(_ rotation: CARotation, then finish: String) async throws {
      if !yes {
        let warning = "Every client and member is disconnected until it has the new CA."
        guard Terminal.isInteractive else {
          throw CommandFailure("\(warning) Repeat with --yes; nothing was changed", status: .usage)
        }
        try Terminal.requireConfirmation(warning, toType: "rotate")
      }
      let tokens = try await rotation.beginCompromised()
      let commands = tokens.flatMap { node, token in
        [
          "on node \(node.number), if you still control it:",
          "  kvctl ca rotate --compromised \(token.text)",
        ]
      }
      try output.print(
        ["this machine trusts only the new CA"] + commands + [
          "then run on this machine:", "  " + finish,
        ]
      ) { json in
        json.member("state", "started")
        json.member("tokens", each: tokens) { json, item in
          let (node, token) = item
          json.member("node", node.number)
          json.member("token", token.text)
        }
      }
    }

    private func complete(_ rotation: CARotation) async throws {
      guard let pending = try rotation.certificateDirectory.rotation() else {
        throw CommandFailure(
          "no CA rotation was started on this machine; run --finish where you ran kvctl ca rotate")
      }
      var lines = [
        "the old CA is no longer trusted; replace your off-site copy of it (kvctl ca export)"
      ]
      var file: String?
      if pending.isCompromised {
        file = try await rotation.finishCompromised()
        lines +=
          file.map { ["root has a new password, in \($0); all login tokens are invalid"] } ?? []
        lines.append("check kvctl user ls and kvctl member ls for unknown users and members")
      } else {
        try await rotation.finish(pending.next)
      }
      try output.print(lines) {
        $0.member("state", "finished")
        if let file { $0.member("password_file", file) }
      }
    }
  }
}
