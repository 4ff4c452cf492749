// `CommandFailures` is a separate module only so that deterministic modules can import it too.
@_exported public import CommandFailures
