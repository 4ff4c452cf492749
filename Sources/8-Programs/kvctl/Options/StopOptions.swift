internal import ArgumentParser

/// How a user's command is stopped.
struct StopOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "How long the command's processes get to exit: by themselves after it, and before SIGKILL.",
      valueName: "time"))
  var killAfter = TimeText(.seconds(5))
}
