# A Sidekiq application. Run as a program it is the producer: for each line of input it sends one job, and prints the line once the job is accepted.
require "sidekiq"

Redis.silence_deprecations = true # of the way in which Sidekiq calls its client library

class Note
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch("DONE_FILE"), "#{number}\n", mode: "a")
  end
end

if __FILE__ == $PROGRAM_NAME
  $stdout.sync = true
  $stdin.each_line do |line|
    number = Integer(line)
    begin
      Note.set(queue: "q#{number % 3}").perform_async(number)
    rescue Redis::BaseError => e # the job was not accepted
      warn e.message
      retry
    end
    puts number
  end
end
