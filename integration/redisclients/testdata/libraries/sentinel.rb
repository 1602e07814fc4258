# A writer that knows only Sentinels, see sentinel_test.go. It uses the connections of Sidekiq.
require "sidekiq"

Sidekiq.logger.level = Logger::FATAL # each line of output counts as a write

tls = { ssl: true, ssl_params: { ca_file: ENV.fetch("LOGIN_CA") } }
login = { username: ENV.fetch("LOGIN_USER"), password: ENV.fetch("LOGIN_PASSWORD"), **tls }
sentinels = ENV.fetch("ADDRESS").split(",").map do |address|
  host, port = address.split(":")
  { host: host, port: Integer(port), timeout: 0.5, **tls }
end
Sidekiq.configure_client { |config| config.redis = { url: "redis://mymaster", name: "mymaster", sentinels: sentinels, role: :master, timeout: 0.5, **login } }

told = Thread.new { $stdin.read }
$stdout.sync = true
i = 0
while told.alive?
  begin
    Sidekiq.redis { |conn| conn.rpush("Sidekiq:#{i % 8}", [i]) }
    puts "done"
    i += 1
  rescue StandardError => e
    warn e.inspect
  end
  sleep 0.02
end
