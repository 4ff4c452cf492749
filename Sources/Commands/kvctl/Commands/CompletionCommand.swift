internal import ArgumentParser

struct CompletionCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "completion", abstract: "Print a shell completion script.",
    discussion: """
      To enable completion in the current shell, run source <(kvctl completion bash).

      Examples:
        kvctl completion bash > /etc/bash_completion.d/kvctl
        kvctl completion fish > ~/.config/fish/completions/kvctl.fish
      """)

  enum Shell: String, ExpressibleByArgument, CaseIterable { case bash, zsh, fish }

  @Argument(help: "Shell to generate the script for.")
  var shell: Shell

  func run() throws {
    let parserShell: CompletionShell =
      switch shell {
      case .bash: .bash
      case .zsh: .zsh
      case .fish: .fish
      }
    try Printer.print(Kvctl.completionScript(for: parserShell))
  }
}
