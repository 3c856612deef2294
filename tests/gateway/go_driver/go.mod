module driver

go 1.19

require quoit.invalid/quoit.git/client/go v0.0.0

replace quoit.invalid/quoit.git/client/go => ../../../client/go
