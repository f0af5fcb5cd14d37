module example/ask

go 1.21
