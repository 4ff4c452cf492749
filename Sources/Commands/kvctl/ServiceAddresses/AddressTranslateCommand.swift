internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterManifest

struct AddressTranslateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "translate", abstract: "Translate a keepalived.conf into a file for kvctl apply.",
    discussion: """
      Needs no cluster, and changes nothing. Standard error lists, by file and line, every setting \
      that is left out or works differently; -o json has that list in x-notes. Exits with 3 if no \
      address could be translated. See docs/guides/KEEPALIVED.md.

      Examples:
        kvctl address translate /etc/keepalived/keepalived.conf > site.yaml
      """)

  @Argument(help: "The keepalived.conf, or - for standard input.", completion: .file())
  var file: String
  @Option(help: ArgumentHelp("Selects the lines that start with @ID.", valueName: "id"))
  var configId: String?
  @OptionGroup var output: OutputOptions

  func run() throws {
    let translation = try KeepalivedTranslation(file, configID: configId)
    for note in output.format == .json ? [] : translation.notes { Terminal.printError(note.text) }
    try Printer.print(as: output.format, json: Array(translation.json.utf8), translation.yamlLines)
    guard translation.isEmpty else { return }
    throw CommandFailure(
      "\(file) has no vrrp_instance or virtual_server that could be translated", status: .negative)
  }
}
