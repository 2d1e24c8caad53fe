DROP TRIGGER dead_letter_jobs_guard ON semel.dead_letter_jobs;
DROP TRIGGER dead_letter_job_items_guard ON semel.dead_letter_job_items;
DROP FUNCTION semel.dead_letter_job_guard();

INSERT INTO semel.dead_letter_job_items (job_id, letter_id)
SELECT -job_id, seq FROM semel.dead_letter_job_messages;

CREATE OR REPLACE FUNCTION semel.dead_letters_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        UPDATE semel.dead_letter_edits SET payload = NULL, key_id = NULL, redacted = true WHERE dead_letter_id = NEW.id;
    ELSIF TG_OP = 'DELETE' THEN
        DELETE FROM semel.dead_letter_edits WHERE dead_letter_id = ANY (ARRAY(SELECT id FROM deleted));
    ELSE
        DELETE FROM semel.dead_letter_edits;
        DELETE FROM semel.dead_letter_jobs;
        DELETE FROM semel.dead_letter_job_items;
    END IF;
    RETURN NULL;
END
$$;

DROP TABLE semel.dead_letter_job_messages;
