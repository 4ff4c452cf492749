internal import ArgumentParser
internal import BinaryCodec
internal import ClusterAdmin
internal import KeyValueClient

struct TxnCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "txn", abstract: "Run an atomic transaction.",
    discussion: """
      Reads a POST /v1/txn request body, {"compare":[…],"success":[…],"failure":[…]}, and prints \
      the response. Exits with 3 if a comparison failed, in which case the failure branch was \
      executed.

      Examples:
        kvctl txn transfer.json
      """)

  @Argument(help: "File with the JSON request, or - for standard input.")
  var file: String = "-"
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    var input = try TextFileReader(file)
    let document = try input.readAll(limit: Limits.inputBytes)
    let response = try await connection.client(dialer: Dialer()).transact(document: document)
    try Printer.print(as: .json, json: response.document, [])
    if !response.succeeded {
      throw CommandFailure(
        "a comparison failed: the failure branch was executed", status: .negative)
    }
  }
}
