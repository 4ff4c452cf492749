internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import Determinism
internal import JSONText
internal import KeyValueClient
internal import NodeConfig

struct QuotaCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "quota", abstract: "Limit the size and number of keys under a prefix.",
    subcommands: [List.self, Set.self, Remove.self])

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List the quotas and how much of them is used.",
      discussion: """
        Examples:
          kvctl quota ls
        """, aliases: ["list"])

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (quotas, document) = try await connection.client(dialer: Dialer()).quotasDocument()
      guard output.format != .json else {
        return try Printer.print(String(decoding: document, as: UTF8.self))
      }
      let numbers = ["SIZE", "MAX SIZE", "KEYS", "MAX KEYS"]
      var table = Table([("PREFIX", .left)] + numbers.map { ($0, .right) } + [("MODE", .left)])
      for usage in quotas {
        let quota = usage.quota
        table.add([
          quota.prefix.isEmpty ? "(all keys)" : EscapedText.string(quota.prefix),
          NumberFormat.bytes(usage.size), quota.size.map(NumberFormat.bytes) ?? "-",
          NumberFormat.grouped(usage.keys), quota.keys.map { NumberFormat.grouped($0) } ?? "-",
          quota.warnsOnly ? "warn" : "reject",
        ])
      }
      try Printer.print(table.lines)
    }
  }

  struct Set: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Set the quota of a prefix, replacing any earlier one.",
      discussion: """
        The size counts keys and values, including overwritten and deleted ones until they are \
        compacted. A write that would exceed the quota is rejected. Deletions always work.

        Examples:
          kvctl quota set shop/ --size 1GiB --keys 100000
          kvctl quota set jobs/ --keys 5000 --warn-only
        """)

    @Argument(help: "The prefix (accepts escapes such as \\xHH).")
    var prefix: KeyArgument
    @Option(help: "Maximum size, such as 500MiB.")
    var size: String?
    @Option(help: "Maximum number of keys.")
    var keys: UInt64?
    @Flag(help: "Accept writes beyond the quota, and only report it in kvctl status.")
    var warnOnly = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
      guard size != nil || keys != nil else { throw ValidationError("give --size, --keys or both") }
      if let size, let doubt = SizeText.doubt(about: size) ?? AmbiguousNumber.problem(in: size) {
        throw ValidationError("--size: \(doubt)")
      }
      if let size, SizeText.bytes(size) == nil {
        throw ValidationError("--size must be a whole number of bytes, KiB, MiB, GiB or TiB")
      }
    }

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let quota = Quota(
        prefix: prefix.bytes, size: size.flatMap(SizeText.bytes), keys: keys, warnsOnly: warnOnly)
      try await client.setQuota(quota)
      let limits = [
        quota.size.map(NumberFormat.bytes) ?? "any size",
        keys.map { NumberFormat.counted($0, "key") } ?? "any number of keys",
      ]
      let text = "\(prefix.bytes.quotedPrefix) to \(limits.joined(separator: " and "))"
      try output.print(["set the quota of \(text)"]) { $0.member("prefix", data: prefix.bytes) }
      let usage = try? await client.quotas().first { $0.quota == quota }
      guard let usage, usage.fraction >= 1 else { return }
      Terminal.printError(
        "it is used up already, with \(NumberFormat.bytes(usage.size)) and "
          + NumberFormat.counted(usage.keys, "key"))
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Remove the quota of a prefix.",
      discussion: """
        Examples:
          kvctl quota rm shop/
        """, aliases: ["remove"])

    @Argument(help: "The prefix (accepts escapes such as \\xHH).")
    var prefix: KeyArgument
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let existed = try await client.quotas().contains { $0.quota.prefix == prefix.bytes }
      try await client.removeQuota(of: prefix.bytes)
      let name = prefix.bytes.quotedPrefix
      guard existed else {
        throw CommandFailure("\(name) has no quota; see kvctl quota ls", status: .negative)
      }
      try output.print(["removed the quota of \(name)"]) { $0.member("prefix", data: prefix.bytes) }
    }
  }
}
