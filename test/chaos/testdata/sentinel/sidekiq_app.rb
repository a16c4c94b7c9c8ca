# A Sidekiq worker that also sends ten jobs a second. Each job prints "done".
require "sidekiq"

Redis.silence_deprecations = true
$stdout.sync = true

class Note
  include Sidekiq::Worker

  def perform = $stdout.write("done\n")
end

Sidekiq.logger.level = :warn
Sidekiq.configure_server do |config|
  sentinels = ENV.fetch("SENTINELS").split.map { |host| {host: host, port: 26379} }
  config.redis = {url: "redis://mymaster", sentinels: sentinels, role: :master, timeout: 2}
  config.on(:startup) do
    Thread.new do
      loop do
        sleep 0.1
        Note.perform_async
      rescue => e
        warn e.message
      end
    end
  end
end
