-- Makes the handler succeed for this message.
INSERT INTO semel.mended (message)
VALUES ($1)
ON CONFLICT DO NOTHING
