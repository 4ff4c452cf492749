internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient

struct AddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Atomically add to a counter and print the result.",
    discussion: """
      A missing key counts as 0. Put -- before the arguments if the amount is negative.

      Examples:
        kvctl add visits
        kvctl add -- stock -1
      """)

  @Argument(help: "Key (accepts escapes such as \\xHH).")
  var key: KeyArgument
  @Argument(help: "Amount to add.")
  var amount: Int64 = 1
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let response = try await connection.client(dialer: Dialer()).add(amount, to: key.bytes)
    try Printer.print(
      output.format == .json
        ? #"{"value":\#(response.value),"revision":\#(response.revision.number)}"#
        : "\(response.value)")
  }
}
