name: Bug report
description: Quorate fails, hangs or gives a wrong answer.
body:
  - type: markdown
    attributes:
      value: >-
        Report a vulnerability in private instead, as SECURITY.md describes. If data is lost or wrong, copy the data
        directories of all nodes before you repair anything. Remove keys, tokens and private data from what you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the whole error, with its code and its `outcome`.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
      description: "A short program is best. `startNode({ temporary: true })` needs no directory and no address."
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Quorate (version or commit), Node, and the operating system.
    validations:
      required: true
  - type: textarea
    id: cluster
    attributes:
      label: State of the cluster
      description: The output of `quorate status`, or of `quorate inspect DIR` if a node does not start, and the logs.
      render: text
