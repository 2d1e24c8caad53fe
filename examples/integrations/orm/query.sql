-- name: CreateShipment :one
INSERT INTO shipments (order_id)
VALUES ($1)
RETURNING id, order_id;
