internal import ArgumentParser
internal import ClusterAdmin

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

    func run() throws {
      var table = Table([("CURRENT", .left), ("NAME", .left), ("ENDPOINTS", .left)])
      for name in SavedClusterContext.names {
        let urls = (try? SavedClusterContext(named: name).urls) ?? []
        table.add([
          name == SavedClusterContext.current ? "*" : "", name, urls.joined(separator: ","),
        ])
      }
      try Printer.print(table.lines)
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

    func run() throws { try SavedClusterContext.use(SavedClusterContext(named: name).name) }
  }

  struct Unset: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Unset the current context; kvctl then connects to the cluster on this machine.",
      discussion: """
        Examples:
          kvctl context unset
        """)

    func run() throws { try SavedClusterContext.use(nil) }
  }

  struct Remove: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Delete a context and its login token.",
      discussion: """
        Examples:
          kvctl context remove production
        """)

    @Argument(help: "Context name.") var name: String

    func run() throws { try SavedClusterContext(named: name).remove() }
  }
}
