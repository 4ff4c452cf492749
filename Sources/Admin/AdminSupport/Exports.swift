// A module of its own only so that deterministic modules can throw `CommandFailure` too.
@_exported public import CommandFailures
