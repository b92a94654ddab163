Feature: Billing
  Scenario Outline: Each scenario has a new context
    When an order of <price> arrives
    Then the revenue is <price>

    Examples:
      | price |
      | 12    |
      | 30    |
