-- A terminal may report a payment up to 15 seconds after it was made.
CREATE TABLE payments (
  card STRING,
  shop STRING,
  amount DECIMAL(10, 2),
  paid_at TIMESTAMP_LTZ(3),
  WATERMARK FOR paid_at AS paid_at - INTERVAL '15' SECOND
);

-- A burst is five or more payments with one card, each within 20 seconds of the one before.
INSERT INTO alerts
SELECT
  card,
  MIN(paid_at) AS first_paid_at,
  MAX(paid_at) AS last_paid_at,
  COUNT(*) AS payments,
  COUNT(DISTINCT shop) AS shops,
  SUM(amount) AS total
FROM SESSION(TABLE payments PARTITION BY card, DESCRIPTOR(paid_at), INTERVAL '20' SECOND)
GROUP BY card, window_start, window_end
HAVING COUNT(*) >= 5;
