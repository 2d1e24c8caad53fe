-- Whether all timers have entered the inbox, except the distant ones.
SELECT NOT EXISTS (SELECT FROM semel.timers WHERE due_at < now() + interval '1 hour')
