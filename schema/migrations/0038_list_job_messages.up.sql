-- semel: oldest-binary 1
--
-- The stored messages that a drain or a removal covers get a table of their own. Until now, dead_letter_job_items
-- held them under the negated id of their job.
-- It briefly blocks writes to the two tables of jobs. Only bulk actions and the ends of replays wait for that.

-- A step of a job first locks the job's row, and then writes the two tables in either order. This mode waits for
-- that row lock, so it cannot deadlock with a step. It does not block readers, such as pg_dump.
LOCK TABLE semel.dead_letter_jobs, semel.dead_letter_job_items IN EXCLUSIVE MODE;

CREATE TABLE semel.dead_letter_job_messages (
    job_id bigint NOT NULL,
    seq    bigint NOT NULL,
    CONSTRAINT dead_letter_job_messages_pkey PRIMARY KEY (job_id, seq)
);

COMMENT ON TABLE semel.dead_letter_job_messages IS 'The stored messages that each unfinished drain or removal covers.';
COMMENT ON COLUMN semel.dead_letter_job_messages.seq IS 'As in inbox_messages. The row stays after its message has left the inbox.';

WITH moved AS (
    DELETE FROM semel.dead_letter_job_items WHERE job_id < 0 RETURNING job_id, letter_id
)
INSERT INTO semel.dead_letter_job_messages (job_id, seq)
SELECT -job_id, letter_id FROM moved;

-- An older program cannot see the new table, so it drops none of the listed messages. It would then report the job
-- as done. It would also store the list of a new job where this release does not look. Both are refused.
CREATE FUNCTION semel.dead_letter_job_guard() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        IF NOT EXISTS (SELECT FROM semel.dead_letter_job_messages WHERE job_id = NEW.id) THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE 'this program is too old to drain or remove a group of messages: use the semel command or the console of schema version 38 or later';
END
$$;

REVOKE EXECUTE ON FUNCTION semel.dead_letter_job_guard() FROM PUBLIC;

CREATE TRIGGER dead_letter_jobs_guard
    BEFORE UPDATE OF state ON semel.dead_letter_jobs
    FOR EACH ROW WHEN (NEW.state = 'done')
    EXECUTE FUNCTION semel.dead_letter_job_guard();

CREATE TRIGGER dead_letter_job_items_guard
    BEFORE INSERT ON semel.dead_letter_job_items
    FOR EACH ROW WHEN (NEW.job_id < 0)
    EXECUTE FUNCTION semel.dead_letter_job_guard();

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
        DELETE FROM semel.dead_letter_job_messages;
    END IF;
    RETURN NULL;
END
$$;

-- Each role keeps the access that it had to these lists.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('GRANT %s ON %s TO %s', acl.privilege_type, pg_typeof(NULL::semel.dead_letter_job_messages),
            CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END)
        FROM pg_catalog.pg_class AS c
        CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS acl
        WHERE c.reltype = pg_typeof(NULL::semel.dead_letter_job_items)
            AND acl.privilege_type IN ('SELECT', 'INSERT', 'DELETE')
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;
