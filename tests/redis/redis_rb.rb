# Ruby's client as applications use it.        ruby redis_rb.rb PORT PORT
require "redis"
require_relative "same"

def connect(port)
  Redis.new(url: "redis://127.0.0.1:#{port}/0", id: "app", timeout: 120)
end

redis, other = ARGV.map { |port| connect(port) }
same redis.info["loading"], "0"

# A cache, a hash and a set.
same redis.set("page", "héllo", nx: true, ex: 86_400), true
same other.set("page", "again", nx: true, ex: 86_400), false
same other.mapped_mget("page", "absent"), { "page" => "héllo", "absent" => nil }
redis.hset("user", { name: "Ada", visits: 1 })
same other.hgetall("user"), { "name" => "Ada", "visits" => "1" }
same redis.sadd("tags", %w[a b]), 2
same other.sscan_each("tags").sort, %w[a b]

# A pipeline, a transaction, and a scan.
keys = (1..300).map { |i| "item:#{i}" }
same redis.pipelined { |p| keys.each { |key| p.incrby(key, 2) } }, [2] * 300
same redis.multi { |m| m.incr("rate") && m.expire("rate", 86_400) }, [1, true]
same other.scan_each(match: "item:*").to_a.uniq.sort, keys.sort

# Threads that read, decide and write lose no update.
(ARGV * 2).map do |port|
  Thread.new(connect(port)) do |own|
    10.times do
      done = own.watch("total") do
        total = own.get("total").to_i
        own.multi { |m| m.set("total", total + 1) }
      end
      redo unless done
    end
  end
end.each(&:join)
same redis.get("total"), "40"
