internal import ArgumentParser
internal import JSONText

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
  @OptionGroup var output: OutputOptions

  func run() throws {
    let parserShell: CompletionShell =
      switch shell {
      case .bash: .bash
      case .zsh: .zsh
      case .fish: .fish
      }
    let script = Kvctl.completionScript(for: parserShell)
    try output.print([script]) { $0.member("script", script) }
  }
}
