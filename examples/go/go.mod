module example.com/tidemark

go 1.19
