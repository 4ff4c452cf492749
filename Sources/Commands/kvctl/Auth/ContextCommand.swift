internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText

struct ContextCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "context",
    abstract: "List and switch contexts: the clusters that kvctl login has saved.",
    subcommands: [List.self, Use.self, Unset.self, Remove.self], defaultSubcommand: List.self)

  struct List: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List contexts.",
      discussion: """
        Examples:
          kvctl context ls
        """, aliases: ["list"])

    @OptionGroup var output: OutputOptions

    func run() throws {
      let current = try SavedClusterContext.current
      let contexts = SavedClusterContext.names.map {
        (name: $0, urls: (try? SavedClusterContext(named: $0).urls) ?? [])
      }
      var table = Table([("CURRENT", .left), ("NAME", .left), ("ENDPOINTS", .left)])
      for (name, urls) in contexts {
        table.add([name == current ? "*" : "", name, urls.joined(separator: ",")])
      }
      try output.print(table.lines) { json in
        json.member("contexts", each: contexts) {
          $0.member("name", $1.name)
          $0.member("current", $1.name == current)
          $0.member("endpoints", $1.urls)
        }
      }
    }
  }

  struct Use: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Select the context (saved cluster) that later commands connect to.",
      discussion: """
        Examples:
          kvctl context use production
        """)

    @Argument(help: "Context name.") var name: String
    @OptionGroup var output: OutputOptions

    func run() throws {
      try SavedClusterContext.use(SavedClusterContext(named: name).name)
      try output.print { $0.member("name", name) }
    }
  }

  struct Unset: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Unset the current context; kvctl then connects to the cluster on this machine.",
      discussion: """
        Examples:
          kvctl context unset
        """)
    @OptionGroup var output: OutputOptions

    func run() throws {
      try SavedClusterContext.use(nil)
      try output.print { $0.member("name", orNull: nil) }
    }
  }

  struct Remove: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Delete a context and its login token.",
      discussion: """
        Examples:
          kvctl context remove production
        """,
      aliases: ["rm"])

    @Argument(help: "Context name.") var name: String
    @OptionGroup var output: OutputOptions

    func run() throws {
      try SavedClusterContext(named: name).remove()
      try output.print { $0.member("name", name) }
    }
  }
}
