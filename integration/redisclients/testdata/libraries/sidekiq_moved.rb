# Sidekiq in TestMigrateLiveQueues. It behaves as npm/moved.js does.
require "sidekiq"

$stdout.sync = true
host, port = ENV.fetch("SENTINEL").split(":")

class Mail
  include Sidekiq::Worker

  def perform(name)
    sleep 0.06 unless ENV["ADD"].empty?
    print "done #{name}\n"
  end
end

Sidekiq.configure_server do |config|
  config.redis = { url: "redis://mymaster/5", sentinels: [{ host: host, port: port.to_i }] }
  config.logger.level = Logger::WARN
  running = !ENV["ADD"].empty?
  adder = nil
  config.on(:startup) do
    adder = Thread.new do
      (0..).each do |i|
        break unless running

        Mail.perform_async(name = "sidekiq-#{ENV["ADD"]}-#{i}")
        print "added #{name}\n"
        sleep 0.02
      end
    end
  end
  config.on(:quiet) do
    running = false
    adder.join
  end
end
