# The cache store of Rails, in database 1.        ruby rails_cache.rb PORT PORT
require "logger"
require "active_support"
require "active_support/cache/redis_cache_store"
require_relative "same"

cache, other = ARGV.map do |port|
  ActiveSupport::Cache::RedisCacheStore.new(url: "redis://127.0.0.1:#{port}/1",
                                            read_timeout: 120, write_timeout: 120)
end
database0 = Redis.new(url: "redis://127.0.0.1:#{ARGV[0]}/0", timeout: 120)
database0.set("session", "ada")

same cache.fetch("page", expires_in: 86_400) { "first" }, "first"
same other.fetch("page") { "second" }, "first"
same [cache, other].map { |each| each.increment("rate", 1, expires_in: 86_400) }, [1, 2]

items = (1..300).to_h { |i| ["item:#{i}", [i]] }
cache.write_multi(items)
same other.read_multi(*items.keys), items
other.delete_matched("item:*")
same cache.read_multi("page", *items.keys), { "page" => "first" }

cache.clear
same [other.read("page"), database0.keys], [nil, ["session"]]
