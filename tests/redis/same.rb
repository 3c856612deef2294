# same: the assertion of the Ruby programs.
def same(got, expected)
  raise "got #{got.inspect}, expected #{expected.inspect}" unless got == expected
end
