name: Failing test or seed
description: A test, a seed of the simulator or a chaos run fails on an unchanged checkout.
body:
  - type: input
    id: command
    attributes:
      label: Command
      description: For a seed, the command that the failure prints. Add `--shrink` to get a shorter one.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The commit, since a seed draws another run at another commit; also Node and the operating system.
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: Output
      description: Say also whether it fails every time, and whether the machine was busy.
    validations:
      required: true
