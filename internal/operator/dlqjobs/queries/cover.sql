-- Adds the stored messages with the seqs $2 to those that job $1 covers: see cover.go.
INSERT INTO semel.dead_letter_job_messages (job_id, seq)
SELECT $1::bigint, unnest($2::bigint[])
