internal import ArgumentParser

/// How a user's command is stopped.
struct StopOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "How long the command and its descendants get to exit before SIGKILL.", valueName: "time"))
  var killAfter = TimeText(.seconds(5))
}
