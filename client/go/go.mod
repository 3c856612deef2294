module quoit.invalid/quoit.git/client/go

go 1.19
