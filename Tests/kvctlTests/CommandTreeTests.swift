import ArgumentParser
import ClientProtocol
import Testing

@testable import kvctl

@Suite("Every option of every command")
final class CommandTreeTests {
  private typealias Parameter = CommandSyntax.Parameter

  /// One command, with the words that name it.
  private struct Leaf {
    let path: [String]
    let parameters: [Parameter]

    var options: [(spellings: [String], parameter: Parameter)] {
      parameters.filter { $0.kind == .option }.map { parameter in
        let names = parameter.names ?? []
        return (names.map { ($0.name.count == 1 ? "-" : "--") + $0.name }, parameter)
      }
    }

    var positionals: [Parameter] {
      parameters.filter { $0.kind == .positional && $0.parsingStrategy == "default" }
    }
  }

  private static func leaves(
    of command: any ParsableCommand.Type = Kvctl.self, at path: [String] = []
  )
    throws -> [Leaf]
  {
    let children = command.configuration.subcommands
    guard !children.isEmpty else {
      return [Leaf(path: path, parameters: try CommandSyntax(of: command).arguments)]
    }
    let implied = try command.configuration.defaultSubcommand.map { try leaves(of: $0, at: path) }
    return try (implied ?? [])
      + children.flatMap { try leaves(of: $0, at: path + [$0._commandName]) }
  }

  /// Describing a command anew for each of thousands of command lines would take a minute.
  private var described: [ObjectIdentifier: CommandSyntax] = [:]

  /// The error, or nil if the command would run.
  private func rejection(_ words: [String]) -> String? {
    do {
      _ = try Kvctl.parsed(words) { command in
        let syntax = try described[ObjectIdentifier(command)] ?? CommandSyntax(of: command)
        described[ObjectIdentifier(command)] = syntax
        return syntax
      }
      return nil
    } catch {
      return (error as? ValidationError)?.message ?? Kvctl.message(for: error)
    }
  }

  @Test("includes -o, also where a subcommand is implied")
  func outputOption() throws {
    for leaf in try Self.leaves() {
      #expect(leaf.options.contains { Set($0.spellings) == ["-o", "--output"] }, "\(leaf.path)")
    }
  }

  @Test("rejects an empty value")
  func emptyOptions() throws {
    // The rest of a valid command, for the options that select keys.
    let selecting = [
      ["del"]: [], ["restore"]: ["backups"], ["role", "permit"]: ["web", "read", "a"],
    ]
    var count = 0
    for leaf in try Self.leaves() {
      for name in leaf.options.flatMap(\.spellings) {
        let selects = ["--prefix", "--start", "--end"].contains(name)
        let rest = selects ? selecting[leaf.path] : nil
        let words = leaf.path + (rest ?? []) + [name, ""]
        let expected = rest == nil ? "\(name) is empty" : "add --all"
        #expect(rejection(words)?.contains(expected) == true, "\(words)")
        #expect(rejection(leaf.path + (rest ?? []) + [name + "="]) != nil, "\(words)")
        count += 1
      }
    }
    #expect(count > 700)
  }

  @Test("rejects a repetition in any spelling and position, unless it collects its values")
  func repeatedOptions() throws {
    var collecting: Set<String> = []
    for leaf in try Self.leaves() {
      for (spellings, parameter) in leaf.options {
        let (first, last) = (spellings[0], spellings[spellings.count - 1])
        guard !parameter.isRepeating else {
          collecting.insert((leaf.path + [first]).joined(separator: " "))
          continue
        }
        for words in [
          leaf.path + [first, "1", last, "2"], ["\(last)=1"] + leaf.path + [first, "1"],
        ] {
          #expect(rejection(words)?.contains("is given twice") == true, "\(words)")
        }
      }
    }
    #expect(
      collecting == [
        "setup --unit", "setup --set", "address set --clear", "balancer set --clear",
        "user add --role", "recover dismiss --data", "address add --check", "address set --check",
      ])
  }

  @Test("rejects an empty argument, except a value or a prefix that selects nothing to change")
  func emptyArguments() throws {
    var accepted: Set<String> = []
    for leaf in try Self.leaves() {
      for (index, parameter) in leaf.positionals.enumerated() {
        let words = leaf.positionals.indices.map { $0 == index ? "" : "1" }
        guard rejection(leaf.path + words)?.contains("> is empty") != true else { continue }
        accepted.insert((leaf.path + [parameter.valueName]).joined(separator: " "))
      }
    }
    // The server rejects an empty key, and KeySelection decides for del, revert and role.
    #expect(
      accepted == [
        "put key", "put value", "get key", "del key", "ls prefix", "cas key", "cas value",
        "add key", "edit key", "diff key", "locks prefix",
        "watch key", "elect value", "history key", "revert prefix", "usage prefix",
        "quota set prefix",
        "quota rm prefix", "export prefix", "role permit key", "role forbid key",
      ])
  }

  @Test(
    "rejects a command line with two readings",
    arguments: [
      ("load --header --no-header", "not both"), ("address set web --interval 5", "5s or 5ms"),
      ("address add 10.0.0.9 --nodes ,", "--nodes is empty"),
      ("setup --set log.level=debug --set log.level=info", "twice"),
      ("login 10.0.0.1 --endpoints 10.0.0.2", "only once"), ("login ann --user bob", "only once"),
      ("del --start a", "all keys from a on"), ("del --end a", "all keys before a"),
      ("del --start '' --end a", "--all"), ("del --start a --end ''", "--all"),
      ("quota set a/ --size 500", "500B or 500MiB"), ("quota set a/ --size 1.000MB", "can mean"),
      ("del --all", "one key"), ("del a --prefix b", "one key"), ("del ''", "empty"),
      ("revert users/1 --revision 2", "--single-key or --prefix"),
      ("revert städte/köln --revision 2 --dry-run", "--single-key or --prefix"),
      ("revert café --revision 2", "--single-key or --prefix"),
      ("revert a --prefix --single-key --revision 2", "one key"),
      ("revert '' --prefix --revision 2", "--all"), ("revert --all --revision 2", "a prefix"),
      ("revert --key users/1 --revision 2", "--single-key"),
      ("role permit web read '' --prefix", "--all"), ("role permit web read '' --end a", "--all"),
      ("restore backups --prefix a --single-key b", "one key"),
      ("lock ls", "kvctl locks"), ("lock list --ttl 5s", "kvctl locks"),
      ("elect ls", "kvctl locks"), ("elect list jobs/", "kvctl locks"), ("elect a", "<value>"),
    ])
  func ambiguous(line: String, advice: String) {
    #expect(rejection(HelpExampleTests.words(of: line))?.contains(advice) == true)
  }

  @Test(
    "accepts what has one reading",
    arguments: [
      "put a ''", "put -- a ''", "ls ''", "quota set '' --keys 1", "watch '' --prefix",
      "lock a -- echo '' -o 1 -o 2", "load --separator ' '", "del --prefix ,", "del --prefix a",
      "del --start a --end b", "del --start a --all", "del --prefix '' --all --all",
      "revert users/ --revision 2", "revert users/1 --prefix --revision 2",
      "revert '' --dry-run --revision 2", "role permit web read '' --prefix --all",
      "role forbid web '' --prefix", "user add ann --role a --role b", "add a -- -1",
      "bench put -c 2 --count 5", "address set web --failback 0", "lock ls -- true",
      "elect list me -- true",
    ])
  func unambiguous(line: String) {
    #expect(rejection(HelpExampleTests.words(of: line)) == nil)
  }
}
