<?php
// Runs commands with phpredis: driver.php cluster address... See scriptdriver_test.go for the protocol.
// RedisCluster has no pipelines, so each command waits for its reply.

function say(array $message): void
{
    echo json_encode($message), "\n";
}

ini_set('display_errors', 'stderr');
$connect = fn () => new RedisCluster(null, array_slice($argv, 2));
$client = $connect();
say(['version' => phpversion('redis')]);
while ($line = fgets(STDIN)) {
    $request = json_decode($line);
    try {
        $replies = [];
        foreach ($request->commands as $command) {
            $reply = $client->{$command[0]}(...array_slice($command, 1));
            $replies[] = is_int($reply) ? $reply : throw new RuntimeException($client->getLastError() ?? 'no reply');
        }
        say(['id' => $request->id, 'replies' => $replies]);
    } catch (Exception $e) {
        say(['id' => $request->id, 'error' => get_class($e) . ': ' . $e->getMessage()]);
        if (getenv('RENEW') && str_contains($e->getMessage(), "Can't communicate with any node")) {
            $client = $connect();
        }
    }
}
