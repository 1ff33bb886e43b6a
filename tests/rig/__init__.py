"""What the tests of the programs share. CONTRIBUTING.md lists the modules."""
