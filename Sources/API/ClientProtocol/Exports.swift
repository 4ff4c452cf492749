// Commands and replies contain service addresses, so importers also need `AddressModel`.
@_exported public import AddressModel
