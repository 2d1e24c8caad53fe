-- Forgets the pauses of operators. The decisions on them stay.

ALTER TABLE semel.consumers
    DROP COLUMN paused_at,
    DROP COLUMN resumed_at,
    DROP COLUMN paused_by,
    DROP COLUMN pause_reason;
