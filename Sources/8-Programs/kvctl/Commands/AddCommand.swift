internal import ArgumentParser
internal import KeyValueClient

struct AddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Adds to the number that a key holds, and prints the sum.",
    discussion: """
      A key that does not exist counts as 0. No addition is lost when several are made at once. \
      A number below zero stands behind --: kvctl add -- stock -1
      """)

  @Argument(help: "The key, with escapes.")
  var key: KeyText
  @Argument(help: "How much.")
  var amount: Int64 = 1
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let answer = try await connection.client().add(amount, to: key.bytes)
    try Printer.print(
      output.format == .json
        ? #"{"value":\#(answer.value),"revision":\#(answer.revision.number)}"# : "\(answer.value)")
  }
}
